import type { FlowFields } from '@raftwall/flow-table';
import type { InjectionMode, KernelView } from '../../base/ports.ts';
import type { Questions } from '../../cluster/calls/questions.ts';
import type { NodeContext } from '../../cluster/log/node-context.ts';
import type { Domain } from '../flows/domain.ts';
import type { RevokedKeys } from './revoked-keys.ts';

/** What `RevokedHandOver` and `RevokedExpiry` need of their traffic group. */
export interface RevokedContext
  extends Pick<
    NodeContext,
    'appliedIndex' | 'clock' | 'consensus' | 'logger' | 'state' | 'table' | 'tasks'
  > {
  readonly options: { readonly node: string };
  readonly group: string;
  readonly questions: Questions;
  readonly kernel: KernelView;
  readonly domain: Domain;
  readonly revoked: RevokedKeys;
  readonly applier: { readonly mode: InjectionMode; watchMode(): () => boolean };
  readonly capture: {
    readonly running: boolean;
    isPending(flow: FlowFields): boolean;
    deleted(flow: FlowFields): void;
  };
  /** Waits until this kernel's events up to now are in the log. Resolves with false after `timeoutMs`. */
  readonly commitCaptured: (timeoutMs: number) => Promise<boolean>;
  readonly hasGap: () => boolean;
  readonly isReady: () => boolean;
  readonly requestResync: (reason: string) => void;
}
