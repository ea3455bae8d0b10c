// @ts-check
// The jobs of a queue that are in one state, of which the user chooses some to change.
/** @import {Column, Job, OpenedQueue, PageProps, Topic} from '../api/types.js' */
/** @import {Change} from '../dialogs/jobs.js' */

import { withQuery } from '../api/actions.js';
import { listJobs, placeText, queueChanges } from '../api/queues.js';
import { ChangeJobs, Redrive } from '../dialogs/jobs.js';
import { go, here, placeOf } from '../lib/address.js';
import { count, legible, sentence, shortTime } from '../lib/format.js';
import { needed } from '../lib/roles.js';
import { html, useState } from '../lib/view.js';
import { Detail } from '../messages/detail.js';
import { content, headers, keyOf } from '../messages/rows.js';
import { Button, Select } from '../ui/controls.js';
import { opens, ShowCommand } from '../ui/dialog.js';
import { Card } from '../ui/layout.js';
import { Loaded } from '../ui/notice.js';
import { RowLink, Table, usePages } from '../ui/table.js';

const previewBytes = 4096;

/** @param {Job} job */
const death = ({ cause = '', attempts, died_at, exported, reason = '' }) => html`
  <div class="dim">
    ${sentence(cause.replaceAll('_', ' '))} after ${count(attempts, 'attempt')}, at ${shortTime(died_at).slice(0, -4)}
    ${exported && '; the dead-letter topic has a copy'}
  </div>
  <div class="lines">${legible(reason)}</div>`;

/** @param {Job} job */
const progress = ({ attempts, until }) =>
  [attempts > 0 && count(attempts, 'attempt'), until && `until ${shortTime(until).slice(0, -4)}`].filter(Boolean).join(', ');

/** @type {Record<string, {title: string, changes: Change[]}>} */
const states = {
  dead: { title: 'Dead letters', changes: ['Retry', 'Discard'] },
  ready: { title: 'Ready jobs', changes: ['Call off'] },
  waiting: { title: 'Jobs that wait for their key', changes: ['Call off'] },
  leased: { title: 'Leased jobs', changes: ['Call off'] },
  delayed: { title: 'Delayed jobs', changes: ['Run', 'Call off'] },
};

/** @param {Job} job */
const message = (job) =>
  job.unreadable ? sentence(job.unreadable) : html`<div class="mono">${keyOf(job)}${content(job)}</div><div class="mono">${headers(job)}</div>`;

/** A message that dies again is not chosen again. @param {Job} job */
const idOf = (job) => `${placeOf(job)} ${job.died_at}`;

/** @param {{queue: OpenedQueue, topic?: Topic, query: PageProps['query']}} props */
export function Jobs({ queue, topic, query }) {
  const state = Object.keys(states).find((name) => name === query.state) ?? 'dead';
  const { title, changes } = states[state];
  const action = listJobs(queue, state);
  const { result, pager } = usePages(withQuery(action, { encoding: 'base64', preview: previewBytes, decode: true }), queueChanges);
  /** @type {Job[]} */
  const jobs = result.data?.jobs ?? [];
  const [marked, mark] = useState(/** @type {string[]} */ ([]));
  const chosen = jobs.filter((job) => marked.includes(idOf(job)));
  const may = (/** @type {Change} */ change) => (change === 'Discard' ? queue.can.delete : queue.can.change);

  /** @type {(name: string, some: Job[]) => unknown} */
  const box = (name, some) => {
    const checked = some.every((job) => chosen.includes(job));
    const toggle = () => mark(jobs.filter((job) => (some.includes(job) ? !checked : chosen.includes(job))).map(idOf));
    return html`<input type="checkbox" class="tick" aria-label=${name} checked=${checked} onChange=${toggle} />`;
  };
  /** @param {Job} job */
  const link = (job) => (topic ? html`<${RowLink} to=${here({ message: placeOf(job) })} name=${placeText(job)} />` : placeText(job));
  /** @type {Column<Job>[]} */
  const columns = [
    changes.some(may)
      ? [html`<label>${box('Choose this page', jobs)} Place</label>`, (job) => html`${box(`Choose ${placeText(job)}`, [job])} ${link(job)}`]
      : ['Place', link],
    ['Message', message, 'letter'],
    state === 'dead' ? ['Reason', death, 'letter'] : ['State', progress, 'letter'],
  ];
  const mayChangeAll = state === 'dead' && !chosen.length;
  const button = (/** @type {Change} */ change) => html`
    <${Button} may=${may(change)} right=${needed.queueAdmin} disabled=${mayChangeAll ? !queue.counts?.dead : !chosen.length}
      onClick=${opens(ChangeJobs, { change, queue, chosen: mayChangeAll ? undefined : chosen })}>
      ${change}${mayChangeAll ? ' all' : chosen.length > 0 && ` ${chosen.length}`}…
    <//>`;
  const options = Object.keys(states).filter((name) => name !== 'waiting' || queue.settings.ordered);
  const choose = (/** @type {{target: HTMLSelectElement}} */ event) => go(here({ state: event.target.value, cursor: undefined }));
  const tools = html`
    <${Select} aria-label="State" value=${state} options=${options.map((name) => [name, sentence(name)])} onInput=${choose} />
    <${ShowCommand} action=${action} />${changes.map(button)}
    ${state === 'dead' && queue.counts?.moved && html`<${Button} may=${queue.can.change} right=${needed.queueAdmin} onClick=${opens(Redrive, { queue })}>Redrive…<//>`}`;
  const unlisted =
    result.data?.unlisted && html`<p class="padded dim">The queue has not looked at ${count(result.data.unlisted, 'later message')} yet.</p>`;
  return html`
    <div class="split">
      <${Card} title=${title} tools=${tools}>
        <${Loaded} result=${result}>${() => html`<${Table} columns=${columns} rows=${jobs} empty="No ${title.toLowerCase()} to show." />${unlisted}${pager}`}<//>
      <//>
      ${topic && query.message && html`<${Detail} topic=${topic} place=${query.message} layout=${{}} />`}
    </div>`;
}
