import { ConntrackAttribute, ConntrackEntry, Protocol } from '@raftwall/netlink';
import { expect, onTestFinished } from 'vitest';
import { l4, setTuples } from '../../../netlink/test/support/entries.ts';
import { KernelClient } from '../../../netlink/test/support/kernel-client.ts';
import { type Firewall, plan } from '../../src/index.ts';

const ESTABLISHED = 3;

/**
 * Gives the one open session of host A a related entry. That keeps the memory of the session's entry in use, so an entry that
 * replaces it cannot get the same id.
 * @returns a function that reads the id of the session's present entry
 */
export async function pinOnlySession({ namespace }: Firewall): Promise<() => Promise<number>> {
  const kernel = new KernelClient(`/run/netns/${namespace.name}`);
  onTestFinished(() => kernel.stop());
  const sessions = (await kernel.dump()).filter(
    (it) => it.tcpState === ESTABLISHED && it.originalSource.slice(0, 4).join('.') === plan.hostA,
  );
  expect(sessions).toHaveLength(1);
  const session = sessions[0]!;

  const related = new ConntrackEntry();
  const { reply, status, timeout, master } = ConntrackAttribute;
  related.attributes = reply | status | timeout | master;
  related.protocol = Protocol.udp;
  setTuples(related, [plan.hostA, plan.hostB, l4(9, 9)], [plan.hostB, plan.hostA, l4(9, 9)]);
  related.status = session.status;
  related.timeoutSeconds = 30;
  related.masterSource.set(session.originalSource);
  related.masterDestination.set(session.originalDestination);
  related.masterProtocol = session.protocol;
  related.masterL4 = session.originalL4;
  expect(await kernel.one((batch) => batch.create(related))).toBe(0);
  return async () => (await kernel.get(session))!.id;
}
