import { expect, it } from 'vitest';
import { inOneShape } from '../../src/replication/data-thread/settings.ts';
import { pair } from '../support/linked-loops.ts';

const reversed = (object) => Object.fromEntries(Object.entries(object).reverse());
const namesOf = (settings) => [settings, settings.timeouts, ...settings.groups].map(Object.keys);

it('settings keep their values, and have one shape whoever has made them', async () => {
  const { settings } = (await pair('async')).fw1;
  const timeouts = { udpStreamSeconds: 120, tcpEstablishedSeconds: 600, tcpCloseSeconds: 10 };
  const groups = settings.groups.map((it) => reversed({ ...it, hasLostTraffic: true }));
  const other = reversed({ ...settings, commitsRarely: true, timeouts, groups });
  expect(inOneShape(other)).toMatchObject(other);
  expect(namesOf(inOneShape(other))).toEqual(namesOf(inOneShape(settings)));
});
