import { expect, it } from 'vitest';
import { troubleshootingPage } from '../../docgen/troubleshooting.ts';
import { problemKinds } from '../../src/health/registry/problems.ts';

it('the troubleshooting page is that of the registry', async () => {
  await expect(troubleshootingPage()).toMatchFileSnapshot(
    '../../../../docs/operations/troubleshooting.md',
  );
});

it('the page has every code, cause and sentence of a remedy', () => {
  const page = troubleshootingPage().toLowerCase();
  const texts = Object.entries(problemKinds).flatMap(([code, { cause, remedy }]) => [
    `### ${code}\n`,
    cause,
    ...remedy.split(/\. | (?=run `)/),
  ]);
  expect(texts.filter((it) => !page.includes(it.toLowerCase()))).toEqual([]);
});

it('no-standby and two-voters agree on when a pair needs a witness', () => {
  const [rule] = problemKinds['two-voters'].remedy.split('. ');
  expect(problemKinds['no-standby'].remedy).toContain(rule);
});
