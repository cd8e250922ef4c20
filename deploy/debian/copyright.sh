#!/usr/bin/env bash
# Prints the copyright file for the package's lib/raftwall: `copyright.sh DIRECTORY`. Licenses are those that the modules name.
set -euo pipefail
node - "$1" <<'NODE'
const { existsSync, readdirSync, readFileSync } = require('node:fs');
const { join, relative } = require('node:path');
const root = join(process.argv[2], 'node_modules');

const indented = (text) =>
  text.trimEnd().split('\n').map((line) => (line.trim() === '' ? ' .' : ` ${line.trimEnd()}`)).join('\n');

function* manifests(directory) {
  for (const entry of readdirSync(directory, { withFileTypes: true }).sort((a, b) => (a.name < b.name ? -1 : 1))) {
    if (!entry.isDirectory()) continue;
    const path = join(directory, entry.name);
    if (entry.name.startsWith('@')) yield* manifests(path);
    else if (existsSync(join(path, 'package.json'))) {
      yield { path, manifest: JSON.parse(readFileSync(join(path, 'package.json'), 'utf8')) };
      if (existsSync(join(path, 'node_modules'))) yield* manifests(join(path, 'node_modules'));
    }
  }
}

const isOwn = (name) => name === 'raft-ts' || name.startsWith('@raftwall/');

const APACHE = 'On Debian systems the text is in /usr/share/common-licenses/Apache-2.0.';

// Also those of the libraries that are compiled or bundled into the module.
function licenseFiles(path) {
  const isLicense = (name) => /(^|\/)(licen[sc]e|copying)[^/]*$/i.test(name) && !name.includes('node_modules/');
  return readdirSync(path, { recursive: true }).filter(isLicense).sort();
}

function licenseText({ path, manifest }) {
  if (manifest.license === 'Apache-2.0') return APACHE;
  const texts = licenseFiles(path).map((file) => `${file}:\n${readFileSync(join(path, file), 'utf8')}`);
  return texts.join('\n') || 'The module has no text of its own; its package.json names the license.';
}

function bundleParagraph(patterns, name, text) {
  const files = patterns.map((pattern) => `usr/lib/raftwall/node_modules/${pattern}`);
  return [
    `Files: ${files.join(' ')}`,
    `Copyright: the authors of ${name} and of its libraries`,
    `License: licenses-of-${name}`,
    indented(`${name} is under Apache-2.0. ${APACHE}\n${text}`),
  ].join('\n');
}

function paragraph(module) {
  const { path, manifest } = module;
  const { name, license = 'unknown' } = manifest;
  const author = (typeof manifest.author === 'string' ? manifest.author : manifest.author?.name) ?? `the authors of ${name}`;
  return [
    `Files: usr/lib/raftwall/node_modules/${relative(root, path)}/*`,
    `Copyright: ${author}`,
    `License: ${license}-of-${name.replaceAll(/[@/]/g, '-').replace(/^-/, '')}`,
    indented(licenseText(module)),
  ].join('\n');
}

const parts = [
  'Format: https://www.debian.org/doc/packaging-manuals/copyright-format/1.0/\nUpstream-Name: raftwall',
  `Files: *\nCopyright: the authors of raftwall\nLicense: Apache-2.0\n ${APACHE}`,
];
if (existsSync(join(process.argv[2], 'bin/node'))) {
  const text = ' /usr/share/doc/raftwall/LICENSE.node has the versions and licenses of Node.js and its libraries.';
  parts.push(`Files: usr/lib/raftwall/bin/node usr/lib/raftwall/node-libraries/*\nCopyright: Node.js contributors and the authors of its libraries\nLicense: licenses-of-node\n${text}`);
}
for (const module of manifests(root)) if (!isOwn(module.manifest.name)) parts.push(paragraph(module));
const dashboardLibraries = readFileSync(join(root, '@raftwall/dashboard/dist/site/LICENSE.md'), 'utf8');
parts.push(
  bundleParagraph(['@raftwall/daemon/dist/bundle/*', '@raftwall/cli/dist/*.cjs'], 'raftwall', 'These bundles also have code of the modules above, under their licenses.'),
  bundleParagraph(['@raftwall/dashboard/dist/site/*'], 'raftwall-dashboard', dashboardLibraries),
  bundleParagraph(['@fastify/swagger-ui/static/*'], 'swagger-ui', 'The npm package swagger-ui-dist has the notices of its libraries.'),
);
console.log(parts.join('\n\n'));
NODE
