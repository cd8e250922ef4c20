import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { conntrackdConfig } from '../../src/conntrackd/conntrackd-config.ts';
import { parseCache, parseStatistics } from '../../src/conntrackd/conntrackd-output.ts';
import {
  type RampStep,
  type RateResult,
  type SideResult,
  worstOf,
} from '../../src/conntrackd/measured-side.ts';
import { notesOf, type Round, rowsOf } from '../../src/conntrackd/rows.ts';
import { KeptRounds } from '../../src/report/kept-rounds.ts';
import { someMachine } from '../support/some-machine.ts';

const setting = {
  mode: 'ftfw',
  disableExternalCache: true,
  address: '10.77.0.1',
  peer: '10.77.0.2',
  directory: '/somewhere',
} as const;

describe('the configuration of conntrackd', () => {
  it('names the one peer of FT-FW, and has every brace closed', () => {
    const text = conntrackdConfig(setting);
    expect(text).toMatch(/Mode FTFW \{\n {4}ResendQueueSize \d+\n {4}DisableExternalCache on\n/);
    expect(text).toMatch(
      /UDP \{\n {4}IPv4_address 10\.77\.0\.1\n {4}IPv4_Destination_Address 10\.77\.0\.2\n/,
    );
    expect(text.match(/\{/g)).toHaveLength(text.match(/\}/g)!.length);
  });

  it('speaks to several by multicast, without a resend queue', () => {
    const text = conntrackdConfig({ ...setting, mode: 'notrack', peer: null });
    expect(text).toMatch(/Mode NOTRACK \{\n {4}DisableExternalCache on\n/);
    expect(text).toMatch(/Multicast \{\n {4}IPv4_address 225\.0\.0\.50\n/);
    expect(text).not.toContain('UDP {');
    expect(text).not.toContain('ResendQueueSize');
  });

  it('leaves the external cache on when it is asked to', () => {
    const text = conntrackdConfig({ ...setting, disableExternalCache: false });
    expect(text).toContain('DisableExternalCache off');
  });
});

describe('what conntrackd prints', () => {
  it('has lost messages and overruns', () => {
    const network = `network statistics:
\trecv:
\t\tMalformed messages:\t\t           0
\tsequence tracking statistics:
\t\trecv:
\t\t\tPackets lost:\t\t          17
\t\t\tPackets before:\t\t           3
`;
    const runtime = 'daemon uptime: 3 min\n\nnetlink stats:\n\tnetlink overrun:\t\t\t\t  2\n';
    expect(parseStatistics(network, runtime)).toEqual({ packetsLost: 17, netlinkOverruns: 2 });
  });

  it('may be of a mode that does not count', () => {
    expect(parseStatistics('', '')).toEqual({ packetsLost: null, netlinkOverruns: null });
  });

  it('lists the flows of a cache, of which only the answered ones of the load count', () => {
    const text = [
      'tcp      6 ESTABLISHED src=10.50.0.1 dst=192.168.1.3 sport=20005 dport=10001 src=192.168.1.3 dst=10.50.0.1 sport=10001 dport=20005 [ASSURED] [active since 2s]',
      'udp      17 src=10.50.0.0 dst=192.168.1.3 sport=20001 dport=10000 [UNREPLIED] src=192.168.1.3 dst=10.50.0.0 sport=10000 dport=20001 [active since 2s]',
      'udp      17 src=192.168.0.3 dst=192.168.1.3 sport=20001 dport=53 src=192.168.1.3 dst=192.168.0.3 sport=53 dport=20001',
    ].join('\n');
    const found = parseCache(text);
    expect(found.size).toBe(1);
    expect(found.has(32_768 + 5)).toBe(true);
  });
});

function rampOf(missingByStep: readonly number[]): readonly RampStep[] {
  return missingByStep.map((missing, step) => {
    const achievedPerSecond = 5000 * Math.min(step + 1, missingByStep.length - 1);
    return { flowsPerSecond: 5000 * (step + 1), achievedPerSecond, missing, refused: 0 };
  });
}

function sideResult(cpuUs: number, lostAtCrash: number): SideResult {
  const rate: RateResult = {
    flowsPerSecond: 5000,
    activeCpuUsPerFlow: cpuUs,
    standbyCpuUsPerFlow: 2 * cpuUs,
    left: 0,
    latency: { p50Ms: cpuUs / 10, p99Ms: cpuUs, maxMs: cpuUs },
    refused: 0,
    achievedPerSecond: 5000,
  };
  return {
    rates: [rate],
    ramp: rampOf([0, 0]),
    ...{ activeBytesPerFlow: 100, standbyBytesPerFlow: 100 },
    ...{ lostAtCrash, crashAchievedPerSecond: 17_000 },
    remarks: [],
  };
}

function round(oursUs: number, theirsUs: number, lost = 1): Round {
  const theirs = sideResult(theirsUs, 10);
  return {
    machine: someMachine,
    load: { rates: [5000], standingFlows: 100_000, crashRate: 20_000, warmUpMs: 1000 },
    sides: {
      raftwall: sideResult(oursUs, lost),
      ...{ ftfw: theirs, ftfwInKernel: theirs, notrack: theirs },
    },
  };
}

describe('the comparison with conntrackd', () => {
  it('pairs what was measured in the same round', () => {
    const rows = rowsOf([round(10, 30), round(20, 50)]);
    const row = rows.find(({ what }) => /CPU of a standby.*into the kernel/.test(what))!;
    expect(row).toMatchObject({ ours: [20, 40], theirs: [60, 100], goal: '<= 0.5' });
  });

  it('has no rows of a side that not every round has', () => {
    const whole = round(10, 30);
    const { notrack: _, ...sides } = whole.sides;
    const rows = rowsOf([whole, { ...whole, sides }]);
    expect(rows.some(({ what }) => what.includes('NOTRACK'))).toBe(false);
    expect(rows.some(({ what }) => what.includes('FT-FW with cache'))).toBe(true);
    expect(rowsOf([whole]).some(({ what }) => what.includes('NOTRACK'))).toBe(true);
  });

  it("has a standby's memory only against those that keep flows outside of the kernel", () => {
    const memory = rowsOf([round(10, 30)]).filter(({ what }) => /memory of a standby/.test(what));
    expect(memory.map(({ what }) => what)).toEqual([
      'memory of a standby, against FT-FW with cache',
    ]);
  });

  it('says how fast flows came before the crash, and what measured it', () => {
    const notes = notesOf([round(1, 1), round(1, 1)]).join('\n');
    expect(notes).toContain('created until then: raftwall, 3 nodes: 17,000, 17,000;');
    expect(notes).toMatch(/measured by `npm run bench -w bench -- some --runs 3` \([^`]*\)\.$/m);
  });

  it.each([
    [[0, 0, 9], 'reached'],
    [[0, 1, 0], '**not reached**'],
    [[0], '**not shown**'],
  ])('with %j flows missing at rising rates, the last not kept: %s', (missing, verdict) => {
    const one = round(1, 1);
    const raftwall = { ...one.sides.raftwall, ramp: rampOf(missing) };
    const notes = notesOf([one, one, { ...one, sides: { ...one.sides, raftwall } }]);
    expect(notes.join('\n')).toContain(`Goal, none: ${verdict}`);
  });

  it('does not take a standby that cannot be read for one that lacks nothing', async () => {
    const replicated = () => Promise.reject(new Error('no dump'));
    const side = { standbys: [{ namespace: '', pid: 0 }], replicated };
    await expect(worstOf(side, () => 0, 0)).rejects.toThrow('no dump');
  });

  it('says whether more flows are lost at a crash than by conntrackd', () => {
    const notes = (lost: number, crashRate = 17_000) => {
      const one = round(1, 1, lost);
      return notesOf([{ ...one, load: { ...one.load, crashRate } }]).join('\n');
    };
    expect(notes(10, 20_000)).toContain('no more than conntrackd: **not shown**');
    expect(notes(10)).toContain('no more than conntrackd: reached');
    expect(notes(11)).toContain('no more than conntrackd: **not reached**');
  });
});

describe('KeptRounds', () => {
  let directory = '';
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'raftwall-rounds-'));
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  it('adds to those of an earlier run, or begins anew', () => {
    new KeptRounds<number>('some', false, directory).add(1);
    const second = new KeptRounds<number>('some', true, directory);
    second.add(2);
    expect(second.rounds).toEqual([1, 2]);
    expect(new KeptRounds<number>('some', true, directory).rounds).toEqual([1, 2]);
    expect(new KeptRounds<number>('some', false, directory).rounds).toEqual([]);
  });
});
