import { join } from 'node:path';

export interface Release {
  readonly version: string;
  readonly commit: string;
}

/** Every release, the oldest first. After adding one, run `npm run record-release` and commit its directory. */
export const releases: readonly Release[] = [
  { version: '0.1.0', commit: '630aeefe190698763750be6eedf9f2d916ba8bd4' },
  // Its programs print 0.1.0.
  { version: '0.2.0', commit: '2f5b4e206e399c8c90fe6da03e551b38dce4e594' },
  { version: '0.3.0', commit: '252fc33a50c1b87a70e47f9c145bb24e0c061ca9' },
  { version: '0.4.0', commit: '8b71ab8eb499fbc4eaa659eaf530f3885b7c07f0' },
  { version: '0.5.0', commit: '5c33146a637954981bc5b43ccb6be23a7eb7989e' },
  { version: '0.6.0', commit: '1e48cdb8d9df014a08cfffc80b45c5dc6783dbf9' },
];

/** The only release whose members form a cluster with this version. */
export const previousRelease: Release = releases.at(-1)!;

/** That release and all later ones. */
export function releasesFrom(first: string): readonly Release[] {
  return releases.slice(releases.findIndex(({ version }) => version === first));
}

/** The directory of a release's recorded data. */
export function fixturesOf({ version }: Release): string {
  return join(import.meta.dirname, version);
}
