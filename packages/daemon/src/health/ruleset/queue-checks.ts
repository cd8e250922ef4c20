import { actionWords } from '../../rules/rule.ts';
import type { RulesetTexts } from '../../rules/rule-lines.ts';
import { tablesOf } from '../../rules/rule-lines.ts';
import { ruleTableOf } from '../../rules/rule-table.ts';
import { inSlices } from '../../runtime/pacing.ts';
import { Normalizer } from '../compare/normalizer.ts';
import { type Finding, failed, ok, skipped } from '../host/finding.ts';
import type { Host } from '../host/host.ts';
import { suricataInstances } from './suricata.ts';

const queueing = /(?:^| )-j (?:NF)?QUEUE(?!\S)|(?<!\S|jump |goto )queue(?!\S)/;
const queueNumbers =
  /(?:--queue-(?:num|balance)|\bqueue(?: flags \S+)? (?:num|to)) (\d+)(?:[-:](\d+))?/;
const queuesMax = 16;

/** By queue, such as `0`, `0-3` or `unknown`: the first rule that can pass forwarded packets to it. */
export type QueueRules = ReadonlyMap<string, string>;

/** The check is repeated more often than the rules change. */
const knownQueues = new WeakMap<RulesetTexts, QueueRules>();

/** raftwalld's own queues are not among them. */
export async function queueRules(texts: RulesetTexts): Promise<QueueRules> {
  const known = knownQueues.get(texts);
  if (known !== undefined) return known;
  const mentions = [texts.nft, ...Object.values(texts.saved)].some((it) => /queue/i.test(it));
  const queues: QueueRules = mentions ? await inSlices(findQueues(texts)) : new Map();
  knownQueues.set(texts, queues);
  return queues;
}

function* findQueues(texts: RulesetTexts): Generator<void, QueueRules> {
  const found = new Map<string, string>();
  for (const [name, lines] of yield* tablesOf(texts, [])) {
    for (const rule of (yield* ruleTableOf(name, lines)).forwarded) {
      yield;
      const words = actionWords(rule);
      if (!queueing.test(words) && !/\bxt target "?NFQUEUE/.test(rule.action)) continue;
      const [, first = 'unknown', last] = queueNumbers.exec(words) ?? [];
      const queue = last === undefined ? first : `${first}-${last}`;
      if (!found.has(queue) && found.size < queuesMax) found.set(queue, rule.line);
    }
  }
  return found;
}

/**
 * A program that reads a queue has its own table of connections, which is not replicated.
 *
 * @param ignore `comparison.ignore`, in which an operator confirms a program whose settings cannot be read
 */
export async function queueChecks(
  queues: QueueRules,
  host: Host,
  ignore: readonly string[],
): Promise<Finding[]> {
  if (queues.size === 0) return [];
  const instances = await suricataInstances(host);
  const confirmed = new Normalizer({ addresses: [], ignore });
  return Array.from(queues, ([queue, line]) => {
    const subject = `program on queue ${queue}`;
    if (confirmed.ignores(subject))
      return skipped('ruleset.queue', `comparison.ignore lists the ${subject}`);
    const [first = 0, last = first] = queue.split('-').map(Number);
    const isInRange = (it: number): boolean => first <= it && it <= last;
    const readers = instances.filter((it) => it.queues.some(isInRange));
    const read = new Set(readers.flatMap((it) => it.queues.filter(isInRange)));
    const doubt =
      read.size > last - first
        ? readers.find((it) => it.doubt)?.doubt
        : 'its settings are not known';
    if (!doubt)
      return ok('ruleset.queue', `Suricata on queue ${queue} accepts connections midstream`);
    return failed('foreign-queue', null, {
      found: `the ${subject} may drop sessions after a failover (${doubt}): ${line}`,
      meaning: 'it has not seen the start of the connections that this firewall takes over',
      remedy: `for Suricata, set stream.midstream to true and restart it. If the program accepts such connections, list "${subject}" in comparison.ignore`,
    });
  });
}
