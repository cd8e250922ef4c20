import { expect, it } from 'vitest';
import { parseAddress } from '../../src/base/address.ts';
import type { FlowQuery } from '../../src/views/admin-port.ts';
import { compileQuery } from '../../src/views/flow-view.ts';
import { type FlowSpec, flowOf } from '../support/flows.ts';

/** To 203.0.113.2:443, which DNAT sends to 10.0.0.5:8443. */
function withDnat(spec: FlowSpec): ReturnType<typeof flowOf> {
  const flow = flowOf({ ...spec, dst: '10.0.0.5', dport: 8443 });
  flow.originalDestination.set(parseAddress('203.0.113.2').bytes);
  flow.originalL4 = ((flow.originalL4 & 0xffff_0000) | 443) >>> 0;
  return flow;
}

const snat = { natTo: '203.0.113.1', natPort: 61_000 };
const flows = {
  plain: flowOf({ src: '203.0.113.1', sport: 61_000 }),
  snat: flowOf(snat),
  portOnly: flowOf({ natPort: 5 }),
  dnat: withDnat({}),
  both: withDnat(snat),
  esp: flowOf({ ...snat, protocol: 50 }),
};

it.each<[FlowQuery, string]>([
  [{ replyDst: '203.0.113.1', replyDport: 61_000 }, 'plain snat both'],
  [{ replySrc: '10.0.0.0/8' }, 'dnat both'],
  [{ replySport: 8443 }, 'dnat both'],
  [{ natAddress: '203.0.113.1' }, 'snat both esp'],
  [{ natAddress: '203.0.113.0/24' }, 'snat dnat both esp'],
  [{ natPort: 61_000 }, 'snat both'],
  [{ natPort: 5 }, 'portOnly'],
  [{ natAddress: '203.0.113.2', natPort: 443 }, 'dnat both'],
  [{ natAddress: '203.0.113.2', natPort: 61_000 }, ''],
  [{ natAddress: '10.0.0.5' }, ''],
  [{ natAddress: '::/0' }, ''],
  [{ endpoints: '203.0.113.1' }, 'plain snat both esp'],
  [{ endpoints: '203.0.113.2' }, 'dnat both'],
  [{ endpoints: '10.0.0.4/30' }, 'dnat both'],
  [{ endpoints: '61000' }, 'plain snat both'],
  [{ endpoints: '5' }, 'portOnly'],
  [{ endpoints: '10.0.0.5:8443' }, 'dnat both'],
  [{ endpoints: '10.0.0.5:443' }, ''],
  [{ endpoints: '10.0.0.5,443,203.0.113.1:61000' }, 'both'],
  [{ endpoints: '::/0' }, ''],
])('%j selects: %s', (query, expected) => {
  const matches = compileQuery(query);
  const found = Object.entries(flows).filter(([, flow]) => matches(flow));
  expect(found.map(([name]) => name).join(' ')).toBe(expected);
});

it.each([
  ['2001:DB8:0::7', true],
  ['[2001:db8::7]', true],
  ['[2001:db8::7]:443', true],
  ['[2001:db8::/32]:443', true],
  ['[2001:db8::1]:443', false],
  ['2001:db8::7:443', false],
  ['0.0.0.0/0', false],
])('the endpoint %s matches a flow to [2001:db8::7]:443: %s', (endpoints, expected) => {
  const flow = flowOf({ src: '2001:db8::1', dst: '2001:db8::7', sport: 1, dport: 443 });
  expect(compileQuery({ endpoints })(flow)).toBe(expected);
});
