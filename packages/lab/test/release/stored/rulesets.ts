import type { Firewall } from '../../../src/index.ts';
import { writeInclude } from '../../rules/managed-site.ts';
import { siteTable } from './shared-state.ts';

/** The sample flows need labels and NAT. */
function tables(lastRule: string): string {
  const natChains =
    'chain post { type nat hook postrouting priority 100; }; chain pre { type nat hook prerouting priority -100; };';
  return `${siteTable}
table ip sample_nat { ${natChains} }
table ip6 sample_nat { ${natChains} }
table inet track {
  chain forward {
    type filter hook forward priority 0;
    ct label set 3 counter
    ${lastRule}
  }
}
`;
}

/** The rulesets in the recorded data, from 0.6.0 on. The revisions between them are settings. The tests expect exactly these texts. */
export const rulesets = {
  flushing: {
    revision: 1,
    text: `#!/usr/sbin/nft -f\n# Büro\nflush ruleset\n${tables('ct state established accept comment "flushing"')}`,
  },
  including: {
    revision: 4,
    text: `include "local.nft"\n${tables('iifname $INSIDE accept comment "including"')}`,
  },
} as const;

export function writeLocalFile(firewall: Firewall): void {
  writeInclude(firewall, 'local.nft', 'define INSIDE = "eth1"\n');
}
