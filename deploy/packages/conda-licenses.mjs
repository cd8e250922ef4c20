// conda-licenses.mjs PREFIX COPY: prints the version and the license of each conda package that has a file in COPY.
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

const [prefix, copy] = process.argv.slice(2);

function filesBelow(directory) {
  if (!existsSync(directory)) return [];
  const paths = readdirSync(directory, { recursive: true }).map((name) => join(directory, name));
  return paths.filter((path) => statSync(path).isFile()).sort();
}

for (const record of filesBelow(join(prefix, 'conda-meta')).filter((it) => it.endsWith('.json'))) {
  const it = JSON.parse(readFileSync(record, 'utf8'));
  if (!it.files.some((file) => existsSync(join(copy, file)))) continue;
  console.log(`==== ${it.name} ${it.version}, conda-forge's build ${it.build}: ${it.license}\n`);
  for (const directory of ['info/licenses', 'share/licenses']) {
    for (const file of filesBelow(join(it.extracted_package_dir, directory)))
      console.log(readFileSync(file, 'utf8'));
  }
}
