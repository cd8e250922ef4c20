import { expect, it } from 'vitest';
import { parseConfig } from '../../src/config/index.ts';
import { kernelOptions } from '../../src/part-options.ts';

it.each([true, false])('a dump adds no entries in a trial (kernel.apply: %s)', (apply) => {
  const { config } =
    parseConfig(`cluster: { name: edge, members: [{ id: fw1, address: "10.77.0.1:7650" }] }
node: { id: fw1, dataDir: /var/lib/raftwall }
peers: { insecure: true }
kernel: { apply: ${apply} }`);
  expect(kernelOptions(config).isReadOnly).toBe(!apply);
});
