import type { ChartSample, NodeStatus } from '@raftwall/admin-api/client';
import { byId } from '../common/dom.ts';
import { Place } from '../common/place.ts';
import { Charts } from './charts.ts';
import { factList, noteList } from './fact-view.ts';
import { factsOf } from './facts.ts';
import { kernelNotes } from './kernel-facts.ts';
import { groupTable, memberRows } from './member-view.ts';
import { Scrape } from './metrics-text.ts';
import { NodeEvents } from './node-events.ts';
import { GAP_MS, type Look, SampleWindow, sampleOf } from './samples.ts';
import { stateNotes } from './state-notes.ts';

/** Ten minutes, at one sample every two seconds. */
const SAMPLES = 300;

/** The numbers of Raft and of this node. */
export class RaftView {
  readonly events = new NodeEvents(byId('node-events', HTMLElement));
  readonly #facts = new Place(byId('facts', HTMLElement), factList);
  readonly #members = new Place(byId('members', HTMLElement), memberRows);
  readonly #groups = new Place(byId('groups', HTMLElement), groupTable);
  readonly #notes = new Place(byId('notes', HTMLElement), noteList);
  readonly #samples = new SampleWindow(SAMPLES);
  /** Made when the view is first shown, because they need its width. */
  #charts: Charts | null = null;
  #status: NodeStatus | null = null;
  #look: Look | null = null;

  show(status: NodeStatus): void {
    this.#status = status;
    this.#facts.show(factsOf(status));
    this.#members.show(status);
    this.#groups.show(status);
    this.#notes.show([...stateNotes(status), ...kernelNotes(status)]);
  }

  addLook(look: Look): void {
    if (this.#status !== null) this.#addSample(this.#status, look);
    this.#charts ??= new Charts(byId('charts', HTMLElement));
    this.#charts.show(this.#samples);
  }

  addHistory(history: readonly ChartSample[]): void {
    for (const it of history) {
      const atMs = Date.now() - it.ageMs;
      if (atMs > (this.#look?.atMs ?? 0))
        this.#addSample(it, { atMs, scrape: new Scrape(it.metrics) });
    }
  }

  repaint(): void {
    this.#charts?.repaint();
  }

  #addSample(status: Parameters<typeof sampleOf>[0], look: Look): void {
    const before = this.#look !== null && look.atMs - this.#look.atMs < GAP_MS ? this.#look : null;
    this.#samples.add(sampleOf(status, look, before));
    this.#look = look;
  }
}
