import type { Host } from '../host-checks/host.ts';

/** A hardware clock may run in local time. */
const zoneSecondsMax = 15 * 3_600;
/** The hardware clock counts whole seconds, and drifts. */
const toleranceMs = 5_000;

/**
 * Whether the wall clock shows the time that has passed since an earlier reading. A board without a hardware clock, or with an empty
 * battery, boots with the time that it saved at its shutdown. An outage of days then looks like one of seconds.
 *
 * @param last that reading, and the `kernelIncarnation` of its time
 */
export async function hasClockRun(
  last: { readonly wallMs: number; readonly kernel: string },
  host: Pick<Host, 'read' | 'output'>,
  nowMs: number = Date.now(),
): Promise<boolean> {
  const read = async (path: string): Promise<string> => (await host.read(path))?.trim() ?? '';
  const bootId = (await read('/proc/sys/kernel/random/boot_id')).replaceAll('-', '');
  // Only the daemon or its container has restarted.
  if (bootId !== '' && last.kernel.startsWith(bootId)) return true;
  const bootMs = nowMs - 1_000 * Number.parseFloat(await read('/proc/uptime'));
  if (bootMs < last.wallMs - toleranceMs) return false;
  const hardwareSeconds = Number(await read('/sys/class/rtc/rtc0/since_epoch'));
  if (Math.abs(hardwareSeconds - nowMs / 1_000) < zoneSecondsMax) return true;
  // A virtual machine gets the time from its host.
  const sources = await read('/sys/devices/system/clocksource/clocksource0/available_clocksource');
  if (/kvm-clock|xen|hyperv/.test(sources)) return true;
  const synchronized = await host.output('timeout', [
    '2',
    'timedatectl',
    'show',
    '-p',
    'NTPSynchronized',
    '--value',
  ]);
  return synchronized?.trim() === 'yes';
}
