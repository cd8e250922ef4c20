import { cutLeftLink, cutMemberLink, lostQuorum } from './cut-link.ts';
import { downedInterface } from './downed-interface.ts';
import { cutPair, deafMember, muteMember, splitVrrp } from './dropped-packets.ts';
import { earlyAddresses } from './early-addresses.ts';
import { eventOverrun } from './event-overrun.ts';
import { exhaustedMemory } from './exhausted-memory.ts';
import { expiredCertificate } from './expired-certificate.ts';
import { failedSync } from './failed-sync.ts';
import type { Fault } from './fault.ts';
import { flippedBit } from './flipped-bit.ts';
import { flushedRuleset } from './flushed-ruleset.ts';
import { flushedTable } from './flushed-table.ts';
import { frozenDaemon } from './frozen-daemon.ts';
import { frozenMachine } from './frozen-machine.ts';
import { fullDisk } from './full-disk.ts';
import { jumpedClock } from './jumped-clock.ts';
import { killedDaemon } from './killed-daemon.ts';
import { killedKeepalived } from './killed-keepalived.ts';
import { powerLoss } from './power-loss.ts';
import { removedAddress } from './removed-address.ts';
import { slowLink } from './slow-link.ts';
import { synFlood } from './syn-flood.ts';
import { wipedDisk } from './wiped-disk.ts';

/** The faults, by the part of a firewall that fails. A soak's seed depends on their order. */
export const faultFamilies: Readonly<Record<string, readonly Fault[]>> = {
  process: [powerLoss, killedDaemon, frozenDaemon, frozenMachine, killedKeepalived],
  vrrp: [cutLeftLink, downedInterface, removedAddress, splitVrrp],
  'member link': [cutMemberLink, cutPair, deafMember, muteMember, slowLink, lostQuorum],
  storage: [failedSync, fullDisk, flippedBit, wipedDisk],
  host: [exhaustedMemory, jumpedClock, expiredCertificate],
  'kernel state': [flushedTable, flushedRuleset, earlyAddresses],
  overload: [eventOverrun, synFlood],
};

/** All faults. */
export const faults: readonly Fault[] = Object.values(faultFamilies).flat();
