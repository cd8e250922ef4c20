import type { ApiToken, ApiTokenDelivery } from '@raftwall/admin-api/client';
import { hashOf, idOf, parseJoinToken } from '@raftwall/daemon/setup';
import type { CommandContext, Run } from '../context.ts';
import { CommandError, UsageError } from '../errors.ts';
import { EXIT, type ExitCode } from '../exit-codes.ts';
import { jsonText, table } from '../output/table.ts';
import { durationSeconds } from '../times.ts';

const ttlSecondsMax = 30 * 86_400;

const revokeAgain = 'Run the command again when that is fixed.';
const createAgain =
  'If the token does not work there when that is fixed, run the command again with --replace.';

export interface ApiTokenOptions {
  readonly role?: string;
  readonly replace?: boolean;
}

/** `token create`: stdout has only the token, for scripts. */
export function createJoinToken(ttl: string): Run {
  return async ({ client, terminal, json }) => {
    const created = await client.createJoinToken(secondsOf(ttl));
    await terminal.out(json ? jsonText(created) : `${created.token}\n`);
    const usage =
      'On the new member, run this, and paste the token when it asks:\nraftwall join --id ID --address IP';
    if (!json) terminal.err(`It works once, until ${created.expiresAt}. ${usage}\n`);
    return EXIT.done;
  };
}

/** `token list`. */
export function listJoinTokens(): Run {
  return async (context) => {
    const tokens = await context.client.listJoinTokens();
    const rows = tokens.map((it) => [it.id, it.member, it.createdBy ?? '-', it.expiresAt]);
    return await print(context, tokens, table(['ID', 'MEMBER', 'CREATED BY', 'EXPIRES'], rows));
  };
}

/** `token revoke ID`. It takes the token itself too, and sends only its id. */
export function revokeJoinToken(idOrToken: string): Run {
  return async (context) => {
    const text = idOrToken.replace(/\s/g, '');
    const id = parseJoinToken(text) === null ? text.toLowerCase() : idOf(hashOf(text));
    if (!/^[0-9a-f]{12}$/.test(id))
      throw new UsageError('give a join token, or its id from raftwall token list');
    await context.client.revokeJoinToken(id);
    return await print(context, { id }, `The join token ${id} is revoked\n`);
  };
}

/** `api-token list`. */
export function listApiTokens(): Run {
  return async (context) => {
    const tokens = await context.client.listApiTokens();
    const rows = tokens.map((it) => [
      it.name,
      it.role,
      it.createdBy ?? '-',
      it.replicated ? 'yes' : 'no',
    ]);
    return await print(context, tokens, table(['NAME', 'ROLE', 'CREATED BY', 'REPLICATED'], rows));
  };
}

/** `api-token create`. */
export function createApiToken(name: string, options: ApiTokenOptions): Run {
  const { replace = false } = options;
  return async (context) => {
    const existing = replace ? await context.client.listApiTokens() : [];
    const role = options.role ?? existing.find((it) => it.name === name)?.role ?? 'reader';
    const { cluster } = await context.client.status();
    const created = await context.client.createApiToken(name, role, { replace });
    const { members, token, caFile } = created;
    const urls = members.flatMap(({ url }) => url ?? []);
    if (urls.length === 0) return outcome(members, createAgain, context);
    const scrapeConfig = scrapeConfigOf(cluster, created, urls);
    const text = `Token ${name}, role ${role}. It cannot be shown again:
${token}

Dashboard (it asks for the token): ${urls.join(' ')}

For Prometheus, copy ${caFile} to ${prometheusCaFile(cluster)}, and add to prometheus.yml:
${scrapeConfig}`;
    const fields = { ...created, dashboard: urls[0], scrapeConfig };
    await context.terminal.out(context.json ? jsonText(fields) : text);
    if (members.some(({ existed }) => existed)) {
      context.terminal.err(`The earlier token ${name} no longer works.\n`);
    }
    return outcome(members, createAgain, context);
  };
}

/** `api-token revoke NAME`. */
export function revokeApiToken(name: string): Run {
  return async (context) => {
    const members = await context.client.revokeApiToken(name);
    if (members.every(({ existed, error, pending }) => !existed && (error === null || pending))) {
      const member = members.some(({ pending }) => pending) ? 'reachable member' : 'member';
      throw new CommandError(
        `no ${member} has a token named ${name}`,
        'Run raftwall api-token list for the names.',
      );
    }
    const done = members.filter(({ error }) => error === null).map(({ id }) => id);
    const text = `${name} is revoked on ${done.join(', ') || 'no member'}\n`;
    await context.terminal.out(context.json ? jsonText({ name, members }) : text);
    return outcome(members, revokeAgain, context);
  };
}

async function print(
  { terminal, json }: CommandContext,
  value: object,
  text: string,
): Promise<ExitCode> {
  await terminal.out(json ? jsonText(value) : text);
  return EXIT.done;
}

function outcome(
  members: readonly ApiTokenDelivery[],
  next: string,
  { terminal }: CommandContext,
): ExitCode {
  for (const { id, pending } of members) {
    if (pending) terminal.err(`${id} is unreachable. It applies the change when it is back.\n`);
  }
  const failed = members.filter(({ error, pending }) => error !== null && !pending);
  for (const { id, error } of failed) terminal.err(`raftwall: ${id} was not changed: ${error}\n`);
  if (failed.length === 0) return EXIT.done;
  terminal.err(`${next}\n`);
  return EXIT.refused;
}

function prometheusCaFile(cluster: string): string {
  return `/etc/prometheus/raftwall-${cluster}-ca.pem`;
}

/** Each cluster has its own CA and token, and so its own job. The labels are the target's, because a member that is down reports none. */
function scrapeConfigOf(cluster: string, { token }: ApiToken, urls: readonly string[]): string {
  const targets = urls.map((url) => JSON.stringify(url.split('/')[2]));
  return `scrape_configs:
  - job_name: raftwall-${cluster}
    scrape_interval: 15s
    scheme: ${urls[0]?.split(':')[0]}
    tls_config: { ca_file: ${prometheusCaFile(cluster)} }
    authorization: { credentials: "${token}" }
    static_configs:
      - targets: [${targets.join(', ')}]
        labels: { job: raftwall, cluster: "${cluster}" }
`;
}

/** `90`, `15m` or `1h30m`. */
function secondsOf(text: string): number {
  const seconds = /^\d+$/.test(text) ? Number(text) : (durationSeconds(text) ?? 0);
  if (seconds >= 1 && seconds <= ttlSecondsMax) return Math.round(seconds);
  throw new UsageError(`--ttl must be a duration from 1s to 30d, such as 15m or 2h, not ${text}`);
}
