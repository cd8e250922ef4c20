// manual.mjs DIRECTORY: writes the manual and the examples as the packages have them. Links to other files become plain text.
import { cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';

const root = join(import.meta.dirname, '../..');
const [target] = process.argv.slice(2);
const examples = [
  'ansible',
  'firewall',
  'grafana',
  'keepalived',
  'prometheus',
  'routing',
  'systemd',
  'conntrackd/README.md',
  'container/README.md',
  'rpm/raftwall.cil',
];
/** The place in the repository, and that in the package. The last one has all other pages. */
const places = [
  ['README.md', 'overview.md'],
  ['SECURITY.md', 'SECURITY.md'],
  ['CHANGELOG.md', 'releases.md'],
  ...examples.map((it) => [`deploy/${it}`, `examples/${it}`]),
  ['docs', '.'],
];

function moved(path, pairs) {
  const pair = pairs.find(([from]) => !relative(from, path).startsWith('..'));
  return pair && join(pair[1], relative(pair[0], path));
}

/** @returns null if the package lacks the file */
function packagedLink(page, link) {
  if (/^(?:[a-z]+:|#)/.test(link)) return link;
  const [path, anchor] = link.split('#');
  const source = moved(
    page,
    places.map((it) => it.toReversed()),
  );
  const place = moved(join(dirname(source), path), places);
  if (!place || !existsSync(join(target, place))) return null;
  return (relative(dirname(page), place) || '.') + (anchor ? `#${anchor}` : '');
}

const filter = (path) => path !== join(root, 'docs/man');
for (const [from, to] of places)
  cpSync(join(root, from), join(target, to), { recursive: true, filter });
for (const page of readdirSync(target, { recursive: true }).filter((it) => it.endsWith('.md'))) {
  const text = readFileSync(join(target, page), 'utf8')
    .replace(/\[((?:[^[\]]|\[[^\]]*\])*)\]\(([^)\s]+)\)/g, (_, words, link) => {
      const packaged = packagedLink(page, link);
      return packaged === null ? words : `[${words}](${packaged})`;
    })
    .replace(/(?<=\b(?:src|srcset)=")[^"]+/g, (link) => packagedLink(page, link) ?? link);
  writeFileSync(join(target, page), text);
}
