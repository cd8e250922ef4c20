/** One direction of a flow as people read it. `sport`/`dport` are absent for protocols without ports; GRE has its keys there. */
export interface TupleView {
  readonly src: string;
  readonly dst: string;
  readonly sport?: number;
  readonly dport?: number;
  readonly icmpType?: number;
  readonly icmpCode?: number;
  readonly icmpId?: number;
  /** Zone of this direction alone; absent where both have the flow's. */
  readonly zone?: number;
}

/** One flow as the API shows it (contract: `raftwall flows --json`). */
export interface FlowView {
  /** Names the flow on every member for its whole life: its packed key in hex digits, 32 for IPv4 and 80 for IPv6. */
  readonly key: string;
  readonly family: 'ipv4' | 'ipv6';
  /** Lower-case name (`tcp`, `udp`, `icmp`, ...) or the number as text. */
  readonly protocol: string;
  readonly zone: number;
  readonly original: TupleView;
  readonly reply: TupleView;
  /** TCP, SCTP or DCCP state in the kernel's spelling (`ESTABLISHED`), null for other protocols. */
  readonly state: string | null;
  /** Names of the status bits in the kernel's order, e.g. `SEEN_REPLY`, `ASSURED`, `CONFIRMED`, `SRC_NAT`. */
  readonly status: readonly string[];
  readonly timeoutSeconds: number;
  readonly mark: number;
  /** Name of the connection-tracking helper, such as `ftp`; absent without one. */
  readonly helper?: string;
  /** Bits of the connection label, from 0 to 127; absent without any. */
  readonly labels?: readonly number[];
  /** The active node of the flow's traffic group. */
  readonly node: string | null;
}
