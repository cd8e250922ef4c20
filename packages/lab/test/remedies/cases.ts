import { routedCases, tableCases } from './flow-cases.ts';
import { hostCases } from './host-cases.ts';
import { keepalivedCases } from './keepalived-cases.ts';
import { memberCases } from './member-cases.ts';
import type { RemedyCase } from './operators.ts';
import { settingsCases } from './settings-cases.ts';

/** They run in this order, on one cluster. */
export const remedyCases: Readonly<Record<string, readonly RemedyCase[]>> = {
  settings: settingsCases,
  host: hostCases,
  table: tableCases,
  members: memberCases,
  routed: routedCases,
  keepalived: keepalivedCases,
};
