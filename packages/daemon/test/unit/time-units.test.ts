import { expect, it } from 'vitest';
import { configReference, EXAMPLE_CONFIG } from '../../docgen/reference.ts';
import { parseConfig } from '../../src/config/config-file.ts';
import { parseSettingsFile } from '../../src/config/settings-file.ts';

const section = (value: string): string => `kernel: { restoreWithinSeconds: ${value} }\n`;
const configWith = (value: string) => parseConfig(EXAMPLE_CONFIG + section(value)).config;

it.each([
  ['900', 900],
  ['900s', 900],
  ['15m', 900],
  ['15 Minutes', 900],
  ['0.25h', 900],
  ['900000ms', 900],
  ['30d', 2_592_000],
  ['0s', 0],
])('a key in seconds takes %s', (text, seconds) => {
  expect(configWith(text).kernel.restoreWithinSeconds).toBe(seconds);
});

it.each(['1500ms', '31d', '15mb', '-1s'])('a key in seconds refuses %s', (text) => {
  expect(() => configWith(text)).toThrow(/kernel.restoreWithinSeconds: .*\(seconds\).*line \d+/);
});

it.each([EXAMPLE_CONFIG, 'sets: []\n'])('config apply takes 15m for 900: file %#', (rest) => {
  expect(parseSettingsFile(rest + section('15m'), configWith('900')).ignoredKeys).toEqual([]);
});

it('every key that is named after a unit of time is read with units', () => {
  const rows = configReference().match(
    /^\| `\S+(Us|Ms|Seconds|Minutes|Hours|Days)(Min|Max)?` .*/gm,
  );
  expect(rows?.filter((it) => !/\((milli)?seconds\)/.test(it))).toEqual([]);
});
