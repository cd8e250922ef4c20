// conda-licenses.mjs PREFIX COPY: prints the version and the license of each conda package that has a file in COPY.
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

const [prefix, copy] = process.argv.slice(2);
/** The packages of GCC's libraries have only the exception to this license. */
const GPL_FILES = ['/usr/share/common-licenses/GPL-3', '/usr/share/licenses/libgcc/COPYING3'];

function gplText() {
  const file = GPL_FILES.find(existsSync);
  if (file === undefined)
    throw new Error(`The text of the GPL is missing. Put it in ${GPL_FILES[0]}.`);
  return readFileSync(file, 'utf8');
}

function filesBelow(directory) {
  if (!existsSync(directory)) return [];
  const paths = readdirSync(directory, { recursive: true }).map((name) => join(directory, name));
  return paths.filter((path) => statSync(path).isFile()).sort();
}

function licenseTexts({ name, license, extracted_package_dir: directory }) {
  if (license === 'blessing') return ['This library is in the public domain.\n'];
  const files = ['info/licenses', 'share/licenses'].flatMap((it) =>
    filesBelow(join(directory, it)),
  );
  if (files.length === 0) throw new Error(`conda-forge's ${name} has no license text.`);
  const texts = files.map((file) => readFileSync(file, 'utf8'));
  return license.startsWith('GPL-3.0') ? [...texts, gplText()] : texts;
}

for (const record of filesBelow(join(prefix, 'conda-meta')).filter((it) => it.endsWith('.json'))) {
  const it = JSON.parse(readFileSync(record, 'utf8'));
  if (!it.files.some((file) => existsSync(join(copy, file)))) continue;
  console.log(`==== ${it.name} ${it.version}, conda-forge's build ${it.build}: ${it.license}\n`);
  for (const text of licenseTexts(it)) console.log(text);
}
