import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { launchBrowser } from '../../../dashboard/test/support/watched-page.ts';
import type { Site } from '../../src/site.ts';

/** Starts Chromium on a new machine of the members' network. @param index that of no firewall */
export async function launchOnWorkstation(
  site: Site,
  index: number,
): ReturnType<typeof launchBrowser> {
  const workstation = await site.topology.addWitness(index);
  // Chromium aborts its requests when an address appears, and the link-local one takes a second or two.
  await expect
    .poll(() => workstation.exec('ip', ['address', 'show', 'eth2', '-tentative']), {
      timeout: 10_000,
    })
    .toContain('inet6 fe80:');
  const program = join(site.directory, 'chromium');
  const script = `#!/bin/sh\nexec ip netns exec ${workstation.name} chromium "$@"\n`;
  writeFileSync(program, script, { mode: 0o755 });
  return launchBrowser(program);
}
