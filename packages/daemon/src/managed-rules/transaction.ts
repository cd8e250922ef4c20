import { runTool } from '../runtime/tool-output.ts';
import { outlineOf, placeOfSet } from './outline.ts';
import { lineAt } from './script.ts';

/** One change of the kernel's rules. Its three texts follow each other. */
export interface Transaction {
  /** Commands that remove tables, or their contents. */
  readonly removal: string;
  readonly body: string;
  /** By `FAMILY TABLE SET`: elements in nft's syntax, which are added at the end. */
  readonly elements?: ReadonlyMap<string, readonly string[]>;
  /** For a line of the body. */
  readonly placeOf: (line: number) => string;
}

/** A set of 250,000 ranges needs about half of it. */
const nftMemoryMiBMax = 768;
const shownLengthMax = 160;
/** A firewall must load its rules before it can reach a name server. These turn the queries of glibc and of systemd off. */
const withoutDns = { RES_OPTIONS: 'attempts:0', SYSTEMD_NSS_RESOLVE_NETWORK: '0' };

/** Has nft and the kernel check it, and changes nothing. @throws {Error} With one line for each error. */
export function checkTransaction(transaction: Transaction, signal?: AbortSignal): Promise<void> {
  return runNft(['--check'], transaction, { memoryMiBMax: nftMemoryMiBMax, signal });
}

/** Call it after a check, which limits the memory. @throws {Error} With one line for each error. Nothing has changed then. */
export function commitTransaction(transaction: Transaction): Promise<void> {
  return runNft([], transaction, {});
}

async function runNft(
  options: readonly string[],
  transaction: Transaction,
  limits: { readonly memoryMiBMax?: number; readonly signal?: AbortSignal | undefined },
): Promise<void> {
  const { removal, body, elements = new Map(), placeOf } = await withCatchAllsInBody(transaction);
  const additions = [...elements]
    .filter(([, texts]) => texts.length > 0)
    .map(([set, texts]) => `add element ${set} {\n${texts.join(',\n')}\n}\n`);
  const input = `${removal}${body}\n${additions.join('')}`;
  const { error, stderr = '' } = await runTool('nft', [...options, '-f', '-'], {
    ...limits,
    input,
    variables: withoutDns,
  });
  if (error === null) return;
  if (/Memory allocation failure|Cannot allocate memory|memory exhausted/.test(stderr))
    throw new Error(`nft needs more than ${nftMemoryMiBMax} MiB of memory for these rules`);

  const lines = input.split('\n');
  const firstLine = lineAt(removal, removal.length);
  const lastLine = firstLine + lineAt(body, body.length) - 1;
  const errorText = (line: number, message: string): string => {
    const source = lines[line - 1]?.trim().slice(0, shownLengthMax);
    const cause = `${adviceFor(message)}${source ? ` (${source})` : ''}`;
    if (line < firstLine) return cause;
    if (line <= lastLine || additions.length === 0)
      return `${placeOf(line - firstLine + 1)}: ${cause}`;
    const command = lines.slice(0, line).findLast((it) => it.startsWith('add element '));
    const set = command?.slice('add element '.length, -' {'.length);
    return `a run-time element does not fit into the set ${set}: ${cause}. Delete the element, or give the set a new name`;
  };
  const errors = [...stderr.matchAll(/^\/dev\/stdin:(\d+):[\d-]+: Error: (.*)/gm)];
  const texts = errors.map(([, line, message = '']) => errorText(Number(line), message));
  throw new Error(texts.length === 0 ? error : [...new Set(texts)].join('\n'));
}

/** nft 1.0.6 crashes at `add element` if a set of ranges has the element `*`. So such a set gets its elements in its declaration. */
async function withCatchAllsInBody(transaction: Transaction): Promise<Transaction> {
  const elements = new Map(transaction.elements);
  const sets = [...elements].filter(([, texts]) => texts.some((it) => it.startsWith('*')));
  if (sets.length === 0) return transaction;
  const outline = await outlineOf(transaction.body);
  const places = sets.flatMap(([set, texts]) => {
    const [table, name] = placeOfSet(outline, set);
    const at = table?.setEnds.get(name);
    return at === undefined ? [] : { set, texts, at };
  });
  let { body } = transaction;
  for (const { set, texts, at } of places.sort((a, b) => b.at - a.at)) {
    body = `${body.slice(0, at)}; elements = { ${texts.join(', ')} }; ${body.slice(at)}`;
    elements.delete(set);
  }
  return { ...transaction, body, elements };
}

function adviceFor(message: string): string {
  return message.startsWith('Could not resolve hostname')
    ? 'this is not a valid address, and a host name cannot be resolved at a boot'
    : message;
}
