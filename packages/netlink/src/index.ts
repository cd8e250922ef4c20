export { CommandBatch } from './commands/command-batch.ts';
export { CommandChannel, type CommandResults } from './commands/command-channel.ts';
export { CommandSocket } from './commands/command-socket.ts';
export { ConntrackAttribute } from './conntrack/conntrack-attribute.ts';
export {
  ConntrackCursor,
  ConntrackKind,
  type ControlHandler,
  type CursorHandlers,
  type ExpectationHandler,
} from './conntrack/conntrack-cursor.ts';
export type { TupleDirection } from './conntrack/conntrack-encoder.ts';
export {
  ConntrackEntry,
  type ConntrackFields,
  type SequenceAdjustment,
} from './conntrack/conntrack-entry.ts';
export {
  ConntrackExpectation,
  type ExpectationFields,
  type ExpectingFlow,
} from './conntrack/conntrack-expectation.ts';
export { CtGroup } from './conntrack/ctnetlink-protocol.ts';
export { inverseL4 } from './conntrack/l4-word.ts';
export {
  type EventFilterOptions,
  eventFilter,
  FILTER_VALUES_MAX,
  type FilterPrefix,
} from './conntrack/socket-filter.ts';
export { AF_INET, AF_INET6, ConntrackStatus, ConntrackTcpFlag, Protocol } from './constants.ts';
export * from './errors.ts';
export {
  type AddressChange,
  AddressMonitor,
  type AddressMonitorDependencies,
  type InterfaceAddress,
} from './host/address-monitor.ts';
export { forwardedPackets, hasRouted, undeliveredPackets } from './host/forwarded-packets.ts';
export { kernelIncarnation } from './host/kernel-incarnation.ts';
export { LegacyIptables } from './host/legacy-iptables.ts';
export { type NatChains, NatProbe } from './host/nat-probe.ts';
export { NftablesChanges } from './host/nftables-changes.ts';
export { RouteLookup } from './host/route-lookup.ts';
export type { AddressScope } from './host/route-message.ts';
export { SetProbe } from './host/set-probe.ts';
export { SignalLink } from './host/signal-link.ts';
export { type EntryPage, SmallTable } from './host/small-table.ts';
export { type ConntrackSetting, ConntrackSysctls } from './host/sysctl.ts';
export { TrackingProbe } from './host/tracking-probe.ts';
export { TrackingRules } from './host/tracking-rules.ts';
export type { NetlinkCounter, NetlinkErrnoCounter, NetlinkMetrics } from './metrics.ts';
export type {
  CommandBatchOptions,
  CommandChannelOptions,
  DumperOptions,
  EventListenerOptions,
} from './options.ts';
export type { Pace, RelaxedEvents } from './pace.ts';
export { deleteTable } from './queue/nft-transaction.ts';
export { PacketQueue, type QueuedPacket } from './queue/packet-queue.ts';
export { QueueRules } from './queue/queue-rules.ts';
export type { QueueSelector } from './queue/queue-ruleset.ts';
export { TableCheck } from './queue/table-check.ts';
export type { DumpFilter } from './reading/dump-request.ts';
export { Dumper, type DumpResult } from './reading/dumper.ts';
export { EventListener, type EventListenerDependencies } from './reading/event-listener.ts';
export { PacketSocket } from './routing/packet-socket.ts';
export { Ipset } from './sets/ipset.ts';
export * from './sets/kernel-set.ts';
export { LegacySetRules } from './sets/legacy-set-rules.ts';
export { NftSet } from './sets/nft-set.ts';
export { type NftEvent, NftSetEvents } from './sets/nft-set-events.ts';
export type { ElementEvents } from './sets/nft-set-history.ts';
export { SetKeys } from './sets/set-keys.ts';
export { type DatagramSource, SingleDatagram } from './socket/datagram-source.ts';
export { FileAccessCounter, type FileAccesses } from './socket/file-access.ts';
export { formatAddress, macText } from './socket/ip-address.ts';
export { releaseFreeMemory } from './socket/libc.ts';
export { withNamespace } from './socket/namespace.ts';
export { NETLINK_NETFILTER } from './socket/netlink-protocol.ts';
export { NetlinkSocket, type NetlinkSocketOptions } from './socket/netlink-socket.ts';
export { limitTcpSegments } from './socket/tcp-segments.ts';
export { duplicateDescriptor, setTcpUserTimeout } from './socket/tcp-socket.ts';
export { sendUnixDatagram } from './socket/unix-datagram.ts';
