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
      index: Type.Integer({ description: 'The last log entry that is in it.' }),
      term: Type.Integer(),
      bytes: Type.Integer({ description: 'Length of the file.' }),
      digest: Type.String({ description: 'SHA-256 of the state in it, in hex digits.' }),
      members: Type.Array(Type.String(), { description: 'Who were members then.' }),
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
        summary: 'Makes a snapshot of what is applied now; the newest one is kept',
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
        summary: 'The file of the newest snapshot, to be restored by `raftwall snapshot restore`',
        response: { 200: Type.String({ format: 'binary' }) },
      },
    },
    (_request, reply) => {
      if (open >= limits.snapshotDownloadsMax) {
        throw new ProblemError('busy', `${open} snapshots are being sent already`);
      }
      const backup = node.openBackup();
      if (backup === null) {
        throw new ProblemError('no-snapshot', 'There is none yet; POST /v1/snapshot makes one');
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
