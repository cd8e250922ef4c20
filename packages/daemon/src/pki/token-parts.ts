import { join } from 'node:path';
import { tokenRecordsName } from '../config/state-names.ts';
import { ApiTokenFile } from './api-token-file.ts';
import { CaBindings } from './ca-bindings.ts';
import type { EnrollmentContext } from './context.ts';
import { TokenStore } from './token-store.ts';
import { TokenSync } from './token-sync.ts';

/** The state that API tokens and join tokens share. */
export interface TokenParts {
  readonly store: TokenStore;
  readonly sync: TokenSync;
  readonly apiFile: ApiTokenFile;
  readonly bindings: CaBindings;
}

export function newTokenParts(context: EnrollmentContext): TokenParts {
  const store: TokenStore = new TokenStore(
    { file: join(context.config().node.dataDir, tokenRecordsName) },
    { onChange: () => apiFile.update(), warn: (message) => context.logger.warn(message) },
  );
  const bindings = new CaBindings(context, store);
  const apiFile = new ApiTokenFile(context, store.records, bindings);
  return { store, apiFile, bindings, sync: new TokenSync(context, store) };
}
