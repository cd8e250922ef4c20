import { listText } from '../../base/wording.ts';
import { bucketCount } from '../../cluster/log/steering-map.ts';
import { problem } from '../../health/registry/problems.ts';
import { countOf } from '../../replication/steering/buckets.ts';
import { lostRounds } from '../../replication/steering/peer-probes.ts';
import type { Steering } from '../../replication/steering/steering.ts';
import { homeBucket } from '../../replication/steering/ties.ts';
import type { Problem } from '../../views/health.ts';
import type { SteeringStatus } from '../../views/status.ts';

/** A firewall that has just started needs this long to load its rules. */
const reportedRounds = 4 * lostRounds;

export function steeringStatusOf({ map, owners, tiedBuckets }: Steering): SteeringStatus {
  return {
    buckets: bucketCount,
    revision: map.revision,
    home: map.members.find(({ slot }) => slot === owners[homeBucket])?.id ?? null,
    tiedBuckets,
    owners: map.members
      .map(({ id, slot }) => {
        const buckets = countOf(owners, slot);
        return { id, buckets, share: buckets / bucketCount };
      })
      .sort((a, b) => (a.id < b.id ? -1 : 1)),
  };
}

/** A member that is not connected has another problem. */
export function steeringProblems(node: string, steering: Steering): Problem[] {
  const { kernel, map, probes, connected, fault, owners, unusedLinks } = steering;
  if (kernel.error !== null)
    return [problem('steering-failed', node, `${node} cannot steer: ${kernel.error}.`)];
  const peers = probes.peers.filter(({ member }) => connected.includes(member.id));
  const odd = peers.find(({ member }) => member.macs.length !== kernel.links.length)?.member;
  if (odd && kernel.links.length > 0) {
    const text = `The section steering lists ${kernel.links.length} interfaces on ${node}, and ${odd.macs.length} on ${odd.id}.`;
    return [problem('steering-path-down', node, text, { peers: [odd.id] })];
  }
  const problems = kernel.links.flatMap(({ name }, link) => {
    const lost = peers.filter(({ missed }) => missed[link]! >= reportedRounds);
    if (lost.length === 0 || unusedLinks.includes(link)) return [];
    const hint =
      lost.some(({ answer }) => answer === null) || owners.length === 0
        ? ' They may share no segment.'
        : '';
    const ids = lost.map(({ member }) => member.id);
    const text = `${node} cannot reach ${listText(ids)} on ${name}.${hint}`;
    return problem('steering-path-down', node, text, { peers: ids });
  });
  if (steering.isStarting) return [...problems, ...interfaceProblems(node, steering)];
  if (problems.length === 0 && fault !== null)
    problems.push(
      problem('steering-no-share', node, `${node} gives up its buckets: ${fault.text}.`, {
        reason: fault.reason,
      }),
    );
  const missing = connected.filter((id) => map.members.every((it) => it.id !== id));
  if (missing.length > 0) {
    const text = `steering is set up on ${node}, but not on ${listText(missing)}.`;
    problems.push(problem('steering-incomplete', node, text, { peers: missing }));
  } else if (problems.length === 0 && owners.length === 0) {
    problems.push(problem('steering-incomplete', node, `${node} has not begun to steer.`));
  }
  return [...problems, ...interfaceProblems(node, steering)];
}

function interfaceProblems(node: string, { kernel, unusedLinks }: Steering): Problem[] {
  const problems = kernel.links
    .filter((it, link) => it.isMissing && unusedLinks.includes(link))
    .map(({ name }) =>
      problem('steering-interface-missing', node, `${node} has no interface ${name}.`),
    );
  const place = kernel.findings?.unsteered;
  const text = `${node} receives one direction of connections ${place}. The other direction passes another firewall.`;
  return place ? [...problems, problem('steering-bypassed', node, text)] : problems;
}
