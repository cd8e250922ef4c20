import { expect, it } from 'vitest';
import { simulationOf } from '../../src/testing/seeds.ts';

// Each fails without its rule, until a change shifts the simulator's random draws.
it.each([
  [158154870, 'a record from before a snapshot does not replace a newer connection'],
  [95432649, 'a resync keeps the connection that reused a tuple during an overrun'],
  [418702049, 'a flow that is logged twice stays in the kernels'],
  [194768458, 'a claim that arrives with its commit finds the clash of its NAT port'],
  [2000065, "it does so too beside the entry of its tuple's earlier connection"],
  [637024606, 'an uncommitted connection with a reused tuple outlives a snapshot'],
  [299626025, 'an uncommitted connection that is over does not return after a snapshot'],
  [642700200, 'a reused tuple counts as established if a firewall cannot be asked'],
  [670462307, "a resync does not hide a standby's last UDP packet"],
  [253538863, 'a pending record does not keep a row out while events are lost'],
  [589, "a handshake that reuses a fenced MASTER's entry is a new flow"],
  [211508856, 'a close that arrives with the whole next connection ends its own'],
  [900641, 'a close outlasts a long time without a quorum, after which its create is committed'],
  [555375230, 'a resync leaves the window check of a connection that it has yet to share'],
  [114365288, 'a standby that forwards replaces a closed entry beside an open row'],
  [
    276472704,
    'the DESTROY of an expired entry does not end the flow that the writer put in its place',
  ],
  [91980211, "a former owner's stale entry does not replace the owner's connection"],
  [682952679, "a former owner replaces its closed entry by the tuple's next connection"],
])('seed %i: %s', async (seed) => {
  await expect(simulationOf(seed).run()).resolves.toHaveProperty('coverage');
});
