import type { LocalDisk } from '../src/base/ports.ts';
import { pause } from '../src/base/tasks.ts';
import type { Host } from './sim-host.ts';
import type { SimProcess } from './sim-process.ts';

/** The files that a daemon has beside its log. A write is lost if the process ends before its sync. */
export function simDisk(
  host: Host,
  process: SimProcess,
  member: Pick<LocalDisk, 'wallMs' | 'applied'>,
): LocalDisk {
  const { disk } = host;
  const sync = (): Promise<void> => pause(process, host.diskStallMs + 4);
  return {
    ...member,
    stamp: disk.stamp,
    log: disk.log,
    isClockReliable: true,
    checkClock: async () => {},
    write: async (stamp) => {
      await sync();
      disk.stamp = stamp;
    },
    master: {
      tenures: disk.tenures,
      writeTenures: (tenures) =>
        void process.setTimer(1, () => {
          host.world.trace?.(host.id, `stores the tenures ${JSON.stringify(tenures.groups)}`);
          disk.tenures = tenures;
        }),
      pagesPath: 'saved-flows',
      pagesError: null,
      readPages: async () => disk.savedPages,
      appendPages: async (pages) => {
        await sync();
        disk.savedPages = [...disk.savedPages, ...pages.map(({ bytes }) => bytes)];
      },
      replacePages: async (pages) => {
        await sync();
        host.world.trace?.(host.id, `saves ${pages.length} pages`);
        disk.savedPages = pages.map(({ bytes }) => bytes);
      },
    },
  };
}
