// @ts-check
// The list of queues, and one queue.
/** @import {Column, Counted, OpenedQueue, PageProps, Queue, QueueCount, QueuePartition, QueueSettings, Topic} from '../api/types.js' */

import { useData, useTicks } from '../api/changes.js';
import { getQueue, listQueues, queueChanges } from '../api/queues.js';
import { Pause } from '../dialogs/jobs.js';
import { href, queuePath, topicPath } from '../lib/address.js';
import { count, duration, label, localTime, number } from '../lib/format.js';
import { needed } from '../lib/roles.js';
import { html } from '../lib/view.js';
import { Button } from '../ui/controls.js';
import { opens, ShowCommand } from '../ui/dialog.js';
import { Card, Facts, Figure, Heading } from '../ui/layout.js';
import { Loaded, MissingRight, Notice } from '../ui/notice.js';
import { Listing, RowLink, Table } from '../ui/table.js';
import { Jobs } from './jobs.js';

/** @type {(of: Counted, name: QueueCount) => string} */
const counted = ({ counts }, name) => (counts ? number(counts[name]) : 'unknown');

/** @param {Counted} of */
const oldest = ({ counts }) => (counts?.ready || counts?.waiting ? duration(counts.oldest_seconds) : '–');

/** A count that most queues never have. @type {(n: number | undefined, name: string) => unknown} */
const besides = (n, name) => n && html`<div class="dim">${number(n)} ${name}</div>`;

/** @type {Column<Counted>[]} */
const countColumns = [
  ['Ready', (row) => html`${counted(row, 'ready')}${besides(row.counts?.waiting, 'waiting')}`, 'num'],
  ['Leased', (row) => counted(row, 'leased'), 'num wide'],
  ['Delayed', (row) => counted(row, 'delayed'), 'num wide'],
  [
    'Dead',
    (row) => html`<span class=${row.counts?.dead ? 'badge warning' : undefined}>${counted(row, 'dead')}</span>${besides(row.counts?.moved, 'moved')}`,
    'num',
  ],
  ['Oldest', oldest, 'num'],
];

/** @param {Queue} queue */
function queueLink(queue) {
  const { counts, settings, unavailable_partitions: missing } = queue;
  const warning = (counts?.full && 'full') || (settings.paused && 'paused') || (missing && 'not all counted');
  return html`
    <${RowLink} to=${href(queuePath(queue))} name=${queue.name} /> ${warning && html`<span class="badge warning">${warning}</span>`}
    <div class="narrow dim">${label(queue.topic)}</div>`;
}

/** @type {Column<Queue>[]} */
const queueColumns = [['Queue', queueLink, 'name'], ['Topic', (queue) => label(queue.topic), 'name wide'], ...countColumns];

/** @type {Column<QueuePartition>[]} */
const partitionColumns = [['Partition', (row) => row.partition], ...countColumns];

export function QueuesPage() {
  useTicks();
  return html`
    <${Heading} title="Queues" />
    <${Listing} of="queues" action=${listQueues} kinds=${queueChanges} columns=${queueColumns}
      empty="No queues to show. galgo work TOPIC --queue NAME -- COMMAND creates one, and runs a command for each message." />`;
}

/** @param {{queue: Queue}} props */
function Warnings({ queue: { counts, settings, unavailable_partitions: missing } }) {
  /** @type {(title: string, next: string) => unknown} */
  const warning = (title, next) => html`<${Notice} tone="warning" title=${title}>${next}<//>`;
  return [
    missing && warning(`This page lacks ${count(missing.length, 'partition')}`, 'The overview shows which nodes do not respond.'),
    settings.paused && warning('The queue is paused', 'Its workers get no jobs until you resume it.'),
    counts?.full &&
      warning(
        'The queue is full, and begins no new messages',
        'Let workers finish what it holds, retry or discard dead letters, or delete unused queues.',
      ),
    counts?.removed_at &&
      warning(
        `The queue has lost ${count(counts.removed, 'unfinished message')}`,
        `Retention, a trim or a purge last removed some at ${localTime(counts.removed_at).slice(0, 19)}.`,
      ),
  ];
}

/** @param {{settings: QueueSettings}} props */
function Settings({ settings }) {
  const span = (/** @type {number} */ ms) => (ms % 1000 ? `${number(ms)} ms` : duration(ms / 1000).replace(/ 0 \w+$/, ''));
  const age = settings.dead_letter_age_ms ? ` for ${span(settings.dead_letter_age_ms)}` : '';
  const facts = {
    Lease: span(settings.lease_ms),
    Attempts: settings.attempts ? number(settings.attempts) : 'no limit',
    Backoff: settings.backoff_ms.map(span).join(', ') || 'none',
    'Leased at once': `up to ${number(settings.leased_max)} in a partition`,
    Transactions: settings.uncommitted ? 'also open and aborted ones' : 'only committed ones',
    'Dead letters': settings.dead_letter_topic ? `move to ${label(settings.dead_letter_topic)}` : `stay in the queue${age}`,
    Order: settings.ordered ? `by key; a dead letter ${settings.dead_letter_stops_key ? 'stops its key' : 'lets the next job pass'}` : 'none',
  };
  return html`<${Card} title="Settings"><div class="padded"><${Facts} pairs=${Object.entries(facts)} /></div><//>`;
}

/** @param {{queue: OpenedQueue, query: PageProps['query']}} props */
function WholeQueue({ queue, query }) {
  /** @type {Topic | undefined} A worker's user may see the queue, but not the topic. */
  const topic = useData({ path: ['topics', queue.topic] }, ['metadata']).data;
  const jobs = html`<${Jobs} queue=${queue} topic=${topic} query=${query} />`;
  return html`
    <${Heading} title=${queue.name} above=${[['Queues', '#/queues']]} note=${[queue.share_group ? 'Share group' : 'Queue', label(queue.topic)]}>
      ${topic && html`<a href=${href(topicPath(topic))}>Open the topic</a>`}
      <${Button} may=${queue.can.change} right=${needed.queueAdmin} onClick=${opens(Pause, { queue })}>${queue.settings.paused ? 'Resume' : 'Pause'}…<//>
      <${ShowCommand} action=${getQueue(queue)} />
    <//>
    <${Warnings} queue=${queue} />
    <dl class="card figures">
      <${Figure} name="Ready" value=${counted(queue, 'ready')}>${queue.counts?.ready ? `the oldest for ${oldest(queue)}` : ''}<//>
      ${queue.settings.ordered && html`<${Figure} name="Waiting" value=${number(queue.counts?.waiting ?? 0)}>for an earlier job of their key<//>`}
      <${Figure} name="Leased" value=${counted(queue, 'leased')}>with workers<//>
      <${Figure} name="Delayed" value=${counted(queue, 'delayed')}>for a retry, or until their time<//>
      <${Figure} name="Dead" value=${counted(queue, 'dead')} tone=${queue.counts?.dead ? 'warning' : undefined}>
        ${queue.counts?.moved ? `and ${number(queue.counts.moved)} moved to a topic` : ''}
      <//>
      <${Figure} name="Accepted" value=${counted(queue, 'accepted')}>failed attempts: ${counted(queue, 'failed')}<//>
    </dl>
    ${queue.can.read_jobs ? jobs : html`<${MissingRight} to="see the jobs, which are messages" right=${needed.viewer} />`}
    <div class="halves">
      <${Card} title="Partitions"><${Table} columns=${partitionColumns} rows=${queue.partitions ?? []} empty="The topic has no partitions." /><//>
      <${Settings} settings=${queue.settings} />
    </div>`;
}

/** @param {PageProps} props */
export function QueuePage({ path: [, topic, , name], query }) {
  useTicks();
  const show = (/** @type {OpenedQueue} */ queue) => html`<${WholeQueue} queue=${queue} query=${query} />`;
  return html`<${Loaded} result=${useData(getQueue({ topic, name }), queueChanges)}>${show}<//>`;
}
