import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const dist = join(import.meta.dirname, '../../dist');

/** Runs a script in a new network namespace. It has a `counter`, and the function `nft`. @returns what it has printed, as JSON */
function inNamespace(script: string): unknown {
  const head = `import { execFileSync } from 'node:child_process';
    import { createSocket } from 'node:dgram';
    import { setTimeout as sleep } from 'node:timers/promises';
    import { PacketQueue } from '@raftwall/netlink';
    import { NftSessionCounter } from '${dist}/kernel/session-counter.js';
    const nft = (command) => String(execFileSync('nft', [command]));
    const newCounter = () => new NftSessionCounter({ ipv4: { tracks: true }, ipv6: { tracks: true } });
    async function countOnce() {
      const counter = newCounter();
      await counter.sample();
      await counter.watch([7], [{ address: '192.0.2.1', port: 80 }]);
      await counter.read();
      await counter.remove();
    }
    execFileSync('ip', ['link', 'set', 'lo', 'up']);`;
  const words = ['--net', process.execPath, '--input-type=module', '--eval', `${head}\n${script}`];
  return JSON.parse(execFileSync('unshare', words, { cwd: dist, encoding: 'utf8' }));
}

it('M5: the counting rules load, and leave no table', () => {
  expect(inNamespace(`await countOnce(); console.log(JSON.stringify(nft('list tables')));`)).toBe(
    '',
  );
});

it('M13: packets that wait in an NFQUEUE outlast the counting of two moves, and no rule stays', () => {
  const result = inNamespace(`const held = [];
    const queue = new PacketQueue({}, { onPackets: (it) => held.push(...it.map(({ id }) => id)), onFailure() {} });
    execFileSync('iptables', ('-A OUTPUT -p udp --dport 9 -j NFQUEUE --queue-num ' + queue.number).split(' '));
    // A firewall's own rules keep the hooks of conntrack.
    nft('table inet site { chain entry { type filter hook input priority 0; ct state invalid drop; }; }');
    let received = 0;
    const socket = createSocket('udp4').on('message', () => (received += 1)).bind(9);
    for (let sent = 0; sent < 5; sent += 1) socket.send('x', 9, '127.0.0.1');
    while (held.length < 5) await sleep(10);
    await countOnce();
    await countOnce();
    queue.accept(held);
    for (let looks = 0; received < 5 && looks < 200; looks += 1) await sleep(10);
    const chain = nft('list chain ip raftwall_drill departure');
    console.log(JSON.stringify({ received, counts: chain.includes('@') }));
    process.exit();`);
  expect(result).toEqual({ received: 5, counts: false });
});
