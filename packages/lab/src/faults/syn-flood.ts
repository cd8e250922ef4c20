import { floodFlows } from '../flow-seeder.ts';
import type { Fault } from './fault.ts';

const FLOWS = 50_000;

/** Connections from forged sources, which nobody answers, and which are not replicated. */
export const synFlood: Fault = {
  name: 'syn-flood',
  title: `${FLOWS.toLocaleString('en')} unanswered connections open at once`,
  isAlone: true,
  roles: ['active'],
  control: 'same',
  async inject({ cluster: { directory }, victim }) {
    await floodFlows(victim.namespace, { count: FLOWS, directory });
    return () => Promise.resolve();
  },
};
