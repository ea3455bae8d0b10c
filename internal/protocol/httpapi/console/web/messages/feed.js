// The rows of one search. The server reads a bounded piece for each request, and a cursor joins the pieces without a hole: one
// cursor leads on through what is stored, another to what has arrived since. Stopping and pausing are just not asking.
import { read } from '../api/actions.js';
import { onChanges } from '../api/changes.js';
import { ask } from '../api/session.js';
import { sleep } from '../lib/clock.js';
import { store } from '../lib/store.js';
import { mergeReports } from './report.js';

export const pageSize = 50;
export const rowsMax = 500;
const previewBytes = 4096;
const gapsMax = 5;
const catchUpPause = 250;

export class Feed {
  /**
   * cursor, scanned and remaining are of the search, head and behind of what is newer. dropped counts the rows that made room:
   * the end of the list that lost them has no cursor any more.
   */
  state = store({ rows: [], gaps: [], gapCount: 0, scanned: 0, undecoded: 0, dropped: 0, behind: 0, searching: true });
  #serial = 0;
  #searching;

  constructor(topic, search) {
    this.topic = topic;
    this.search = search;
  }

  #update(some) {
    this.state.set({ ...this.state.value, ...some });
  }

  async #read(query, signal) {
    const page = await ask(read(this.topic, { ...this.search, encoding: 'base64', preview: previewBytes, decode: true, ...query }), { signal });
    signal.throwIfAborted();
    for (const message of page.messages) message.serial = this.#serial++; // offsets repeat after a purge
    return page;
  }

  /** Adds a page at the top or the bottom, and reports whether rows left at the other end. */
  #add(page, atTop) {
    const { rows, gaps, gapCount, undecoded, report, dropped } = this.state.value;
    const all = atTop ? [...page.messages.toReversed(), ...rows] : [...rows, ...page.messages];
    const kept = atTop ? all.slice(0, rowsMax) : all.slice(-rowsMax);
    this.#update({ gaps: [...gaps, ...page.gaps].slice(-gapsMax), gapCount: gapCount + page.gaps.length });
    this.#update({ undecoded: undecoded + (page.undecoded ?? 0), report: mergeReports(report, page.search) });
    this.#update({ rows: kept, dropped: dropped + all.length - kept.length, error: undefined });
    return all.length > rowsMax;
  }

  /** Searches on until it has another page of hits, reaches the end, or is stopped. */
  async more() {
    this.stop();
    this.#searching = new AbortController();
    const { signal } = this.#searching;
    this.#update({ searching: true });
    try {
      for (let wanted = pageSize; wanted > 0 && this.state.value.remaining !== 0;) {
        const { cursor, scanned } = this.state.value;
        const page = await this.#read({ cursor, limit: wanted }, signal);
        wanted -= page.messages.length;
        if (!cursor && this.search.order === 'newest' && !this.search.until) this.#update({ head: page.start_cursor });
        if (this.#add(page, false)) this.#update({ head: undefined });
        this.#update({ cursor: page.cursor, scanned: scanned + page.scanned, remaining: page.remaining, estimated: page.remaining_at_most });
      }
      this.stop();
    } catch (error) {
      if (!signal.aborted) this.#update({ searching: false, error });
    }
  }

  stop() {
    this.#searching?.abort();
    this.#update({ searching: false });
  }

  /** Adds new messages at the top until the signal aborts. */
  follow(signal) {
    const catchUp = async () => {
      const page = await this.#read({ order: 'oldest', cursor: this.state.value.head, limit: rowsMax }, signal);
      if (this.#add(page, true)) {
        this.stop();
        this.#update({ cursor: undefined });
      }
      this.#update({ head: page.cursor, behind: page.remaining, scanned: this.state.value.scanned + page.scanned });
      return page.remaining > 0;
    };
    const step = async () => {
      while (await catchUp()) await sleep(catchUpPause);
    };
    onChanges(['messages', 'metadata'], signal, step, (error) => this.#update({ error }));
  }

  /** Only counts new messages, hits or not, until the signal aborts. */
  count(signal) {
    const step = async () => {
      const query = { partition: this.search.partition, cursor: this.state.value.head, limit: 1, preview: 0 };
      const page = await ask(read(this.topic, query), { signal });
      this.#update({ behind: page.scanned + page.remaining });
    };
    onChanges(['messages'], signal, step, () => this.#update({ behind: 0 })); // the page of the topic tells why
  }
}
