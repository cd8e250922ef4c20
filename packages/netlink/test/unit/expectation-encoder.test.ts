import { expect, it } from 'vitest';
import { ConntrackExpectation } from '../../src/conntrack/conntrack-expectation.ts';
import { CtaExpect } from '../../src/conntrack/ctnetlink-protocol.ts';
import { writeNewExpectation } from '../../src/conntrack/expectation-encoder.ts';
import { Protocol } from '../../src/constants.ts';
import { attribute, textAttribute } from '../../src/host/nftables-reader.ts';
import { MessageWriter } from '../../src/socket/message-writer.ts';
import { MESSAGE_HEADER_BYTES } from '../../src/socket/netlink-protocol.ts';

// Older kernels assign the named helper to the expected flow, and ignore the class without a name.
it.each([
  ['ftp', 'tcp', 0, ''],
  ['tftp', 'udp', 0, ''],
  ['pptp', 'gre', 0, ''],
  ['Q.931', 'tcp', 0, ''],
  ['H.245', 'udp', 0, ''],
  ['RAS', 'tcp', 0, ''],
  ['RAS', 'udp', 0, 'RAS'],
  ['sip', 'udp', 0, 'sip'],
  ['sip-1', 'tcp', 0, 'sip-1'],
  ['sip', 'udp', 2, 'sip'],
] as const)(
  '%s expects %s in class %i: the helper name is "%s"',
  (helper, protocol, policy, name) => {
    const writer = new MessageWriter(1024);
    writer.begin(0, 0, 1);
    writeNewExpectation(writer, {
      ...new ConntrackExpectation(),
      ...{ helper, policy, protocol: Protocol[protocol] },
    });
    writer.end();
    const message = Buffer.from(writer.bytes.subarray(MESSAGE_HEADER_BYTES, writer.length));
    expect(textAttribute(message, CtaExpect.helper)).toBe(name);
    expect(attribute(message, CtaExpect.policy)?.readUInt32BE()).toBe(policy);
  },
);
