// `npm start`.
import { keepRunning } from './demo/playground.ts';
import { FIREWALLS } from './demo/stage.ts';
import { tellStory } from './demo/story.ts';
import { canMakeNamespaces, openPorts, rerunWithoutRoot } from './demo/without-root.ts';
import { LabError } from './errors.ts';

async function main(): Promise<number> {
  const keeps = process.argv.includes('--keep');
  if (!canMakeNamespaces()) return rerunWithoutRoot(keeps ? FIREWALLS : 0);
  // The terminal was closed, or the process outside the user namespace was killed.
  for (const event of ['SIGHUP', 'disconnect']) process.once(event, () => process.exit(1));
  return keeps ? keepRunning(await openPorts(FIREWALLS)) : tellStory();
}

try {
  process.exitCode = await main();
} catch (error) {
  process.stderr.write(`${error instanceof LabError ? error.message : (error as Error).stack}\n`);
  process.exitCode = 1;
}
process.exit();
