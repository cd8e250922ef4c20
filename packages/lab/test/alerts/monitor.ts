import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { ManagedProcess, type Namespace, type Site, waitFor } from '../../src/index.ts';

export const DEPLOY = join(import.meta.dirname, '../../../../deploy');
const PROMETHEUS = '127.0.0.1:9090';
const ALERTMANAGER = '127.0.0.1:9093';
const WEBHOOK_PORT = 9099;

type Labels = Record<string, string>;
interface Alert {
  readonly labels: Labels;
  readonly annotations: Labels;
}

/** A machine with Prometheus, Alertmanager and the shipped files as they are. It is the switch of a management network too. */
export class Monitor {
  /** The firing alerts of each notification. */
  readonly notifications: Alert[][] = [];
  readonly #namespace: Namespace;
  readonly #directory: string;
  #ports = 0;

  static async create(site: Site): Promise<Monitor> {
    const namespace = await site.addMachine('monitor');
    await namespace.ip([
      'link set lo up',
      'link add mgmt type bridge forward_delay 0',
      'address add 192.168.200.1/24 dev mgmt',
      'link set mgmt up',
    ]);
    return new Monitor(namespace, join(site.directory, 'monitor'));
  }

  private constructor(namespace: Namespace, directory: string) {
    this.#namespace = namespace;
    this.#directory = directory;
    mkdirSync(directory);
  }

  /** @returns a function that pulls the cable */
  async plug(machine: Namespace, address: string): Promise<() => Promise<void>> {
    const port = `port${this.#ports++}`;
    await this.#namespace.ip([
      `link add ${port} type veth peer name mgmt netns ${machine.name}`,
      `link set ${port} master mgmt up`,
    ]);
    await machine.ip([`address add ${address}/24 dev mgmt`, 'link set mgmt up']);
    return () => this.#namespace.ip([`link delete ${port}`]);
  }

  async startAlertmanager(): Promise<void> {
    const config = parse(
      readFileSync(join(DEPLOY, 'prometheus/raftwall-alertmanager.yml'), 'utf8'),
    );
    const url = `http://127.0.0.1:${WEBHOOK_PORT}/`;
    config.receivers[0].webhook_configs = [{ url, send_resolved: false }];
    const webhook = [join(import.meta.dirname, 'webhook.mjs'), String(WEBHOOK_PORT)];
    this.#start('webhook', process.execPath, webhook, (line) =>
      this.notifications.push(JSON.parse(line).alerts),
    );
    this.#start('alertmanager', 'prometheus-alertmanager', [
      `--config.file=${this.#write('alertmanager.yml', stringify(config))}`,
      `--storage.path=${join(this.#directory, 'alertmanager')}`,
      `--web.listen-address=${ALERTMANAGER}`,
      '--cluster.listen-address=',
    ]);
    await waitFor('Alertmanager answers', () => this.uninhibited().catch(() => null));
  }

  /** @param tokens what `api-token create --json` has printed in each cluster */
  startPrometheus(tokens: readonly { scrapeConfig: string; ca: string }[]): void {
    const jobs = tokens.map(({ scrapeConfig, ca }) => {
      const [job] = parse(scrapeConfig).scrape_configs;
      const name = job.tls_config.ca_file.replace('/etc/prometheus/', '');
      return { ...job, tls_config: { ca_file: this.#write(name, ca) } };
    });
    const config = {
      global: { evaluation_interval: '15s' },
      rule_files: [join(DEPLOY, 'prometheus/raftwall-alerts.yml')],
      alerting: { alertmanagers: [{ static_configs: [{ targets: [ALERTMANAGER] }] }] },
      scrape_configs: jobs,
    };
    this.#start('prometheus', 'prometheus', [
      `--config.file=${this.#write('prometheus.yml', stringify(config))}`,
      `--storage.tsdb.path=${join(this.#directory, 'prometheus')}`,
      `--web.listen-address=${PROMETHEUS}`,
    ]);
  }

  /** The labels of each series, with its `value`. */
  async query(expression: string): Promise<Labels[]> {
    const args = ['query', '--format=json', 'instant', `http://${PROMETHEUS}`, expression];
    const series = JSON.parse(await this.#namespace.exec('promtool', args));
    return series.map(({ metric, value }) => ({ ...metric, value: value[1] }));
  }

  /** Raises an alert without Prometheus. */
  async raise(labels: Labels): Promise<void> {
    const pairs = Object.entries(labels).map(([name, value]) => `${name}=${value}`);
    await this.#amtool('add', ...pairs);
  }

  async uninhibited(): Promise<Labels[]> {
    return JSON.parse(await this.#amtool('query', '--output=json')).map(({ labels }) => labels);
  }

  #amtool(...args: readonly string[]): Promise<string> {
    const url = `--alertmanager.url=http://${ALERTMANAGER}`;
    return this.#namespace.exec('amtool', [url, 'alert', ...args]);
  }

  #write(name: string, text: string): string {
    const file = join(this.#directory, name);
    writeFileSync(file, text);
    return file;
  }

  /** It ends with the site. */
  #start(name: string, file: string, args: string[], onLine = (_: string): unknown => null): void {
    const child = this.#namespace.spawn(file, args, { stdio: ['ignore', 'pipe', 'pipe'] });
    new ManagedProcess(child, { name, logFile: join(this.#directory, `${name}.log`), onLine });
  }
}
