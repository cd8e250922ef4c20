import type { Host } from '../health/host/host.ts';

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
  // A system container has the uptime of its host. Its own boot is the start of its first process.
  const uptimeMs = 1_000 * Number.parseFloat(await read('/proc/uptime'));
  const bootMs = nowMs - uptimeMs + startMsOf(await read('/proc/1/stat'));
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

/** When a process started, counted from the kernel's boot; 0 if that is hidden. It is field 22 of proc_pid_stat(5), in ticks of 10 ms. */
function startMsOf(stat: string): number {
  const fieldsFromThird = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return 10 * Number(fieldsFromThird[19] ?? 0);
}
