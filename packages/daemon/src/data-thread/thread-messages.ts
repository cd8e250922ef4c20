import type { SideChannelState } from 'raft-ts';
import type { EventFilter, ThreadKernelOptions } from './kernel-options.ts';

/** What the data thread is started with. */
export interface ThreadOptions {
  readonly kernel: ThreadKernelOptions;
  /** Whether packets are held for asymmetric paths. */
  readonly holdsArrivals: boolean;
}

export interface ThreadData extends ThreadOptions {
  /** Shared. The thread sets it to 1 when its netlink sockets are closed. */
  readonly closed: Int32Array;
}

/** The thread answers each with `done`. */
export type Request =
  | { readonly kind: 'ping' | 'queue' }
  | { readonly kind: 'accept'; readonly fd: number }
  | { readonly kind: 'filter'; readonly filter: EventFilter };

export type ToThread =
  | { readonly kind: 'engine'; readonly message: unknown }
  | { readonly kind: 'request'; readonly id: number; readonly request: Request }
  | { readonly kind: 'links'; readonly state: SideChannelState }
  | { readonly kind: 'stop' };

export type FromThread =
  | { readonly kind: 'engine'; readonly message: unknown }
  | {
      readonly kind: 'done';
      readonly id: number;
      readonly error: Error | null;
      readonly fields?: object;
    }
  | { readonly kind: 'queue'; readonly number: number }
  | { readonly kind: 'listening'; readonly eventBufferBytes: number }
  | { readonly kind: 'linked'; readonly peers: readonly string[] };
