import { wholeConf } from '../../../cli/test/support/whole-conf.ts';
import { KEEPALIVED } from './operator.ts';
import type { RemedyCase } from './operators.ts';

type Edit = (text: string, ...printed: string[]) => string;

const addTo: Edit = (text, line, block) =>
  text.replace(new RegExp(`${block} \\{`), `$&\n  ${line}`);
const without: Edit = (text, keyword) => text.replace(new RegExp(`^\\s*${keyword}\\b.*`, 'm'), '');
/** Replaces the lines that have the same keyword. */
const set: Edit = (text, line) => text.replace(new RegExp(`${line.split(' ')[0]} .*`, 'g'), line);
const weigh: Edit = (text, block, weight) =>
  text.replace(new RegExp(`(${block} \\w+ \\{[^}]*)weight .*`), `$1weight ${weight}`);

/** `doctor` finds a mistake in keepalived.conf of fw3, which has raftwall's lines in itself, and the operator edits the file. */
function edited(check: string, spoil: Edit, remedy: RegExp, fix: Edit): RemedyCase {
  return {
    name: `keepalived.${check}`,
    cause: ({ fw3 }) => {
      fw3.write(KEEPALIVED, spoil(wholeConf(fw3.path(KEEPALIVED))));
      return fw3.finding(`keepalived.${check}`);
    },
    remedy,
    apply: ({ fw3 }, ...printed) => {
      fw3.write(KEEPALIVED, fix(fw3.read(KEEPALIVED), ...printed));
      return fw3.type('systemctl reload keepalived');
    },
  };
}

/** The same, where a command edits the file. */
function updated(check: string, spoil: Edit): RemedyCase {
  return {
    ...edited(check, spoil, /run `(raftwall keepalived-update)`/, (text) => text),
    apply: ({ fw3 }, command) => fw3.type(command),
  };
}

/** The findings of `doctor` about keepalived.conf. */
export const keepalivedCases: readonly RemedyCase[] = [
  edited(
    'gratuitous-arp',
    (it) => without(it, 'vrrp_higher_prio_send_advert'),
    /set (vrrp_higher.+) in (global_defs)/,
    addTo,
  ),
  edited(
    'track-file',
    (it) => without(it, 'sync_group_tracking_weight'),
    /add (sync_\w+) to (vrrp_sync_group \w+)/,
    addTo,
  ),
  edited('preempt', (it) => addTo(it, 'nopreempt', 'VI_0'), /remove (nopreempt) from/, without),
  updated('preempt', (it) => addTo(it, 'preempt_delay 5', 'VI_0')),
  edited('state', (it) => set(it, 'state MASTER'), /set (state \w+) in/, set),
  edited(
    'sync-group',
    (it) => addTo(it, 'VI_9', ' group'),
    /add vrrp_instance (\w+), or remove it/,
    without,
  ),
  edited(
    'fifo-user',
    (it) => it.replace(/(\/fifo"?) root/, '$1 no-such-user'),
    /: (vrrp_notify_fifo .+)/,
    set,
  ),
  edited('script-user', (it) => set(it, 'user nobody'), /set (user \w+) in vrrp_script/, set),
  edited(
    'advert-interval',
    (it) => without(it, 'vrrp_version'),
    /set (vrrp_version \d) in (global_defs)/,
    addTo,
  ),
  {
    name: 'keepalived-not-reloaded',
    cause: ({ fw3 }) => {
      // The same address with another option, so that the firewalls still have equal VIPs.
      const edit = fw3.read(KEEPALIVED).replace(/virtual_ipaddress \{\s+.+/, '$& scope global');
      fw3.write(KEEPALIVED, edit);
      return fw3.problem('keepalived-not-reloaded');
    },
    remedy: /Run `(systemctl reload keepalived)`/,
    apply: ({ fw3 }, command) => fw3.type(command),
  },
  updated('fifo', (it) => without(it, 'vrrp_notify_fifo')),
  updated('track-file', (it) => weigh(it, 'track_file', '0')),
  updated('liveness', (it) => weigh(it, 'vrrp_script', '-5')),
  updated('liveness', (it) => weigh(it, 'vrrp_script', '-20 reverse')),
];
