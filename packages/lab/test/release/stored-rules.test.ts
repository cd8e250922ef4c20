import { expect, it } from 'vitest';
import type { Firewall } from '../../src/index.ts';
import { expectRules, managed, nft, rules } from '../rules/managed-site.ts';
import { withCluster } from '../support/with-cluster.ts';
import { releasesFrom } from './releases.ts';
import { rulesets, writeLocalFile } from './stored/rulesets.ts';
import { unpackData } from './stored/unpack-data.ts';

async function expectRevisions({ raftwall }: Firewall): Promise<void> {
  for (const { revision, text } of Object.values(rulesets)) {
    const view = JSON.parse(await raftwall.read(`/v1/rules?revision=${revision}`));
    expect(view).toMatchObject({ revision, text });
  }
  expect(JSON.parse(await raftwall.read('/v1/rules/history'))).toMatchObject(
    Object.values(rulesets).map(({ revision }) => ({
      revision,
      by: expect.stringMatching(/^local administrator on fw\d$/),
    })),
  );
}

it.for(releasesFrom('0.6.0'))(
  'the revisions that release $version has stored open whole, and can be rolled back to',
  (release) =>
    withCluster(
      managed,
      async ({ firewalls }) => {
        await expectRules(firewalls, 'including');
        for (const firewall of firewalls) {
          await expectRevisions(firewall);
          expect(await nft(firewall, 'list table inet site')).toMatch(/guest.*drop/s);
        }
        for (const [mark, { revision }] of Object.entries(rulesets)) {
          await rules(firewalls[0], 'rollback', `${revision}`, '--yes');
          await expectRules(firewalls, mark);
          for (const it of firewalls)
            expect(await nft(it, 'list table inet site')).toMatch(/guest.*drop/s);
        }
      },
      async (cluster) => {
        await unpackData(release, 'stopped', cluster);
        for (const firewall of cluster.firewalls) writeLocalFile(firewall);
      },
    ),
);
