// @ts-check
// The list of queues, and one queue.
/** @import {Column, Counted, PageProps, Queue, QueueCount, QueuePartition, QueueSettings, Topic} from '../api/types.js' */
import { useData, useTicks } from '../api/changes.js';
import { getQueue, listQueues, queueChanges } from '../api/queues.js';
import { href, queuePath, topicPath } from '../lib/address.js';
import { count, duration, label, localTime, number } from '../lib/format.js';
import { html } from '../lib/view.js';
import { ShowCommand } from '../ui/dialog.js';
import { Card, Facts, Figure, Heading } from '../ui/layout.js';
import { Loaded, Notice } from '../ui/notice.js';
import { Listing, RowLink, Table } from '../ui/table.js';
import { DeadLetters } from './dead-letters.js';

/** @type {(of: Counted, name: QueueCount) => string} */
const counted = ({ counts }, name) => (counts ? number(counts[name]) : 'unknown');

/** @param {Counted} of */
const oldest = ({ counts }) => (counts?.ready ? duration(counts.oldest_seconds) : '–');

/** @type {Column<Counted>[]} */
const countColumns = [
  ['Ready', (row) => counted(row, 'ready'), 'num'],
  ['Leased', (row) => counted(row, 'leased'), 'num wide'],
  ['Delayed', (row) => counted(row, 'delayed'), 'num wide'],
  ['Dead', (row) => html`<span class=${row.counts?.dead ? 'badge warning' : undefined}>${counted(row, 'dead')}</span>`, 'num'],
  ['Oldest', oldest, 'num'],
];

/** @param {Queue} queue */
function queueLink(queue) {
  const warning = queue.counts?.full ? 'full' : queue.unavailable_partitions && 'not all counted';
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
function Warnings({ queue: { counts, unavailable_partitions: missing } }) {
  /** @type {(title: string, next: string) => unknown} */
  const warning = (title, next) => html`<${Notice} tone="warning" title=${title}>${next}<//>`;
  return [
    missing && warning(`This page lacks ${count(missing.length, 'partition')}`, 'The overview shows which nodes do not respond.'),
    counts?.full && warning('The queue is full, and begins no new messages', 'Retry or discard dead letters, or add partitions.'),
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
  const facts = {
    Lease: span(settings.lease_ms),
    Attempts: settings.attempts ? number(settings.attempts) : 'no limit',
    Backoff: settings.backoff_ms.map(span).join(', ') || 'none',
    'Leased at once': `up to ${number(settings.leased_max)} in a partition`,
    Transactions: settings.uncommitted ? 'also open and aborted ones' : 'only committed ones',
    'Dead letters': settings.dead_letter_topic ? `move to ${label(settings.dead_letter_topic)}` : 'stay in the queue',
  };
  return html`<${Card} title="Settings"><div class="padded"><${Facts} pairs=${Object.entries(facts)} /></div><//>`;
}

/** @param {{queue: Queue, query: PageProps['query']}} props */
function WholeQueue({ queue, query }) {
  /** @type {Topic | undefined} A worker's user may see the queue, but not the topic. */
  const topic = useData({ path: ['topics', queue.topic] }, ['metadata']).data;
  return html`
    <${Heading} title=${queue.name} above=${[['Queues', '#/queues']]} note=${[queue.share_group ? 'Share group' : 'Queue', label(queue.topic)]}>
      ${topic && html`<a href=${href(topicPath(topic))}>Open the topic</a>`}
      <${ShowCommand} action=${getQueue(queue)} />
    <//>
    <${Warnings} queue=${queue} />
    <dl class="card figures">
      <${Figure} name="Ready" value=${counted(queue, 'ready')}>${queue.counts?.ready ? `the oldest for ${oldest(queue)}` : ''}<//>
      <${Figure} name="Leased" value=${counted(queue, 'leased')}>with workers<//>
      <${Figure} name="Delayed" value=${counted(queue, 'delayed')}>for a retry, or until their time<//>
      <${Figure} name="Dead" value=${counted(queue, 'dead')} tone=${queue.counts?.dead ? 'warning' : undefined} />
      <${Figure} name="Accepted" value=${counted(queue, 'accepted')}>failed attempts: ${counted(queue, 'failed')}<//>
    </dl>
    <${DeadLetters} queue=${queue} topic=${topic} query=${query} />
    <div class="halves">
      <${Card} title="Partitions"><${Table} columns=${partitionColumns} rows=${queue.partitions ?? []} empty="The topic has no partitions." /><//>
      <${Settings} settings=${queue.settings} />
    </div>`;
}

/** @param {PageProps} props */
export function QueuePage({ path: [, topic, , name], query }) {
  useTicks();
  const show = (/** @type {Queue} */ queue) => html`<${WholeQueue} queue=${queue} query=${query} />`;
  return html`<${Loaded} result=${useData(getQueue({ topic, name }), queueChanges)}>${show}<//>`;
}
