import { Type } from '@sinclair/typebox';
import { moveWaitSecondsMax } from '../client/drain-options.ts';

export const WaitSchema = Type.Optional(
  Type.Number({
    minimum: 1,
    maximum: moveWaitSecondsMax,
    description: 'How long nothing may go on before the traffic returns. Default: under 8.',
  }),
);

export function waitMsOf({ waitSeconds }: { readonly waitSeconds?: number }): number | undefined {
  return waitSeconds === undefined ? undefined : 1_000 * waitSeconds;
}
