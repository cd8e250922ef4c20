import { Readable } from 'node:stream';
import type { Backup, BackupInfo } from '@raftwall/replicator';
import { Type } from '@sinclair/typebox';
import { inTurns } from '../load/loop-share.ts';
import { ProblemError } from '../problem.ts';
import type { App } from '../type-provider.ts';
import type { RouteContext } from './route-context.ts';
import { schemaOf } from './schema-check.ts';

const SnapshotSchema = schemaOf<BackupInfo>()(
  Type.Object(
    {
      index: Type.Integer({ description: 'Index of the last log entry in the snapshot.' }),
      term: Type.Integer(),
      bytes: Type.Integer({ description: 'File size.' }),
      digest: Type.String({ description: 'SHA-256 of the state, in hexadecimal.' }),
      members: Type.Array(Type.String(), { description: 'Members at the time of the snapshot.' }),
    },
    { $id: 'Snapshot' },
  ),
);

const BYTES = 'application/octet-stream';

/** `POST /v1/snapshot` makes one of what is applied now, `GET /v1/snapshot` is the file of the newest: a backup. */
export function addSnapshotRoutes(app: App, context: RouteContext): void {
  const { node, limits } = context;
  const config = { role: 'operator' } as const;
  app.post(
    '/v1/snapshot',
    {
      config,
      schema: {
        operationId: 'createSnapshot',
        summary: 'Create a snapshot; the node keeps the newest',
        response: { 200: SnapshotSchema },
      },
    },
    () => node.takeSnapshot(),
  );
  let open = 0;
  app.get(
    '/v1/snapshot',
    {
      config: { ...config, produces: [BYTES] },
      schema: {
        operationId: 'downloadSnapshot',
        summary: 'Download the newest snapshot, for `raftwall snapshot restore`',
        response: { 200: Type.String({ format: 'binary' }) },
      },
    },
    (_request, reply) => {
      if (open >= limits.snapshotDownloadsMax) {
        throw new ProblemError(
          'busy',
          `The limit of ${open} concurrent snapshot downloads is reached`,
        );
      }
      const backup = node.openBackup();
      if (backup === null) {
        throw new ProblemError(
          'no-snapshot',
          'There is no snapshot yet. Create one with POST /v1/snapshot.',
        );
      }
      open += 1;
      const stream = streamOf(backup, context).once('close', () => {
        open -= 1;
        backup.close();
      });
      const { bytes, digest } = backup.info;
      return reply
        .type(BYTES)
        .headers({ 'content-length': bytes, etag: `"${digest}"`, 'cache-control': 'no-store' })
        .send(stream);
    },
  );
}

function streamOf({ content }: Backup, { turn, stopping }: RouteContext): Readable {
  return Readable.from(inTurns(content, turn), { objectMode: false, signal: stopping });
}
