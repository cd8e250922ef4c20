import { it } from 'vitest';
import { expectDrill } from '../support/drill.ts';
import { activeOf, Sessions, withSite } from './routed-sessions.ts';

it('a drill passes when the routes follow the active node', () =>
  withSite({ firewalls: 3, snat: true, config: 'bird-standby', vrrp: false }, async (site) => {
    const active = await activeOf(site);
    await site.waitRoutes([active]);
    const sessions = await Sessions.open(site, { tcp: 10, udp: 5 });
    await expectDrill(active, 'passed');
    await sessions.expectAllGoOn();
  }));

it('a drill is untested when the routers use all firewalls', () =>
  withSite({ firewalls: 3, snat: true, config: 'bird-ecmp' }, async (site) => {
    await site.waitRoutes(site.cluster.firewalls);
    const sessions = await Sessions.open(site, { tcp: 40, udp: 10 });
    await expectDrill(await activeOf(site), 'untested');
    await sessions.expectAllGoOn();
  }));
