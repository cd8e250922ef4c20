import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Cluster } from './cluster.ts';
import { run, runQuietly } from './command.ts';
import type { Firewall } from './firewall.ts';

const sectorBytes = 512;
/** In /sys/block/DEVICE/stat. */
const sectorsWrittenField = 6;

/** A firewall's own ext4 file system on a loop device. It has the data directory and the track file, as in an installation. */
export class Disk {
  readonly #mountPoint: string;
  readonly #device: string;

  private constructor(mountPoint: string, device: string) {
    this.#mountPoint = mountPoint;
    this.#device = device;
  }

  /** Gives each firewall a disk, until the cluster is removed. Call it before the cluster starts. */
  static async mountAll(cluster: Cluster): Promise<readonly Disk[]> {
    const disks: Disk[] = [];
    for (const firewall of cluster.firewalls) disks.push(await Disk.#mount(cluster, firewall));
    return disks;
  }

  static async #mount(cluster: Cluster, { directory, dataDirectory }: Firewall): Promise<Disk> {
    const image = join(directory, 'disk.img');
    mkdirSync(dataDirectory, { recursive: true });
    await run('mkfs.ext4', ['-q', '-b', '4096', '-E', 'lazy_itable_init=0', image, '1G']);
    await run('mount', ['-o', 'loop', image, dataDirectory]);
    cluster.onRemove(() => {
      runQuietly('fsfreeze', ['--unfreeze', dataDirectory]);
      runQuietly('umount', ['--lazy', dataDirectory]);
    });
    mkdirSync(join(dataDirectory, 'keepalived'));
    symlinkSync(join(dataDirectory, 'keepalived'), join(directory, 'keepalived'));
    const device = await run('findmnt', ['--noheadings', '--output', 'SOURCE', dataDirectory]);
    return new Disk(dataDirectory, basename(device.trim()));
  }

  /** With the file system's journal. */
  get bytesWritten(): number {
    const fields = readFileSync(`/sys/block/${this.#device}/stat`, 'utf8').trim().split(/\s+/);
    return Number(fields[sectorsWrittenField]) * sectorBytes;
  }

  /** Every write waits until `resume`. */
  async stall(): Promise<void> {
    await run('fsfreeze', ['--freeze', this.#mountPoint]);
  }

  async resume(): Promise<void> {
    await run('fsfreeze', ['--unfreeze', this.#mountPoint]);
  }
}
