import { expect, it } from 'vitest';
import { plan } from '../../src/index.ts';
import { LineProcess } from '../support/line-process.ts';
import { keepPacketOrder } from '../support/packet-order.ts';
import { withMachines } from '../support/with-cluster.ts';

it('a link that keeps the order of packets closes connections without an RST', () =>
  withMachines({ firewalls: 1 }, async ({ topology: { hostA, hostB } }) => {
    await hostA.ip([
      `link add direct up type veth peer name direct netns ${hostB.name}`,
      'address add 10.9.0.1/24 dev direct',
    ]);
    await hostB.ip(['link set direct up', 'address add 10.9.0.2/24 dev direct']);
    await keepPacketOrder(hostA, 'direct');
    const server = new LineProcess(hostB, 'late-closer', [`${plan.echoPort}`], { cpu: 1 });
    const client = new LineProcess(hostA, 'late-closer', [`${plan.echoPort}`, '10.9.0.2'], {
      cpu: 0,
    });
    await server.line();
    await client.ask('150');
    for (const it of [client, server]) it.close();
    const { kernel } = JSON.parse(await hostB.exec('nstat', ['-j', '-a', '-s', '-z']));
    expect(kernel).toMatchObject({ TcpPassiveOpens: 7_500, TcpOutRsts: 0 });
  }));
