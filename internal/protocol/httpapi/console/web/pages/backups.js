// @ts-check
// The backups that the cluster keeps, and its running or last restore.
/** @import {Backup, Backups, Column, PageProps, Restore, Restores, StoreRequests} from '../api/types.js' */

import { backupStatus, restoreStatus } from '../api/backups.js';
import { useData, useTicks } from '../api/changes.js';
import { CancelRestore, CreateBackup, PinBackup, ResumeRetention } from '../dialogs/backups.js';
import { count, duration, label, localTime, number, sentence, size } from '../lib/format.js';
import { needed } from '../lib/roles.js';
import { html } from '../lib/view.js';
import { Age, Gauge } from '../ui/charts.js';
import { Button } from '../ui/controls.js';
import { opens, ShowCommand } from '../ui/dialog.js';
import { Card, Facts, Figure, Heading } from '../ui/layout.js';
import { Loaded, MissingRight, Notice } from '../ui/notice.js';
import { Table } from '../ui/table.js';
import { Tier } from '../ui/tier.js';

const kinds = ['metadata', 'tick'];
const right = needed.admin;

/** @param {string} time */
const toSeconds = (time) => localTime(time).slice(0, -4);

/** @param {{of: {bytes_done: number, bytes_total: number}}} props */
const Progress = ({ of: { bytes_done: done, bytes_total: total } }) =>
  html`<${Gauge} part=${done} whole=${Math.max(total, 1)} />${size(done)} of ${size(total)}`;

/** @param {{data: Backups}} props */
function Summary({ data: { backups, running, requested, interval_seconds: interval, keep_last: last, keep_daily: daily } }) {
  const newest = backups.filter((b) => !b.partial).at(-1);
  const idle = requested ? 'requested' : 'none';
  return html`
    <dl class="card figures">
      <${Figure} name="Newest backup" value=${newest ? html`<${Age} since=${newest.time} /> ago` : 'none'}>${newest && size(newest.bytes)}<//>
      <${Figure} name="Running" value=${running ? `backup ${running.number}` : idle}>${running && html`<${Progress} of=${running} />`}<//>
      <${Figure} name="Schedule" value=${interval ? `every ${duration(interval)}` : 'on request'}>keeps the last ${last}, and ${daily} daily<//>
    </dl>`;
}

/** @param {Backup} backup */
const marks = ({ pinned, partial }) => [pinned && 'pinned', partial && 'partial'].map((mark) => mark && html` <span class="badge">${mark}</span>`);

/** @type {(may: boolean) => Column<Backup>[]} */
const columns = (may) => [
  ['Backup', (b) => html`<span title=${b.id}>${b.number}</span>${marks(b)}`],
  ['Time', (b) => toSeconds(b.time), 'wraps'],
  ['Size', (b) => size(b.bytes), 'num wide'],
  ['Uploaded', (b) => size(b.uploaded), 'num wide'],
  [
    html`<span class="unseen">Pin</span>`,
    (backup) =>
      html`<${Button} class="quiet" may=${may} right=${right} onClick=${opens(PinBackup, { backup })}>${backup.pinned ? 'Unpin' : 'Pin'}…<//>`,
    'num',
  ],
];

/** @param {{data: Backups}} props */
function Trouble({ data: { unavailable, failure } }) {
  if (unavailable) return html`<${Notice} title="No backups are made">${sentence(unavailable)}.<//>`;
  if (!failure) return undefined;
  return html`<${Notice} tone="critical" title="Backup ${failure.number} failed at ${toSeconds(failure.time)}">${sentence(failure.reason)}<//>`;
}

/** @type {Column<StoreRequests>[]} */
const requestColumns = [
  ['Requests since the start of', (r) => label(r.node)],
  ['Get', (r) => requestCount(r, r.gets), 'num'],
  ['Put', (r) => requestCount(r, r.puts), 'num'],
  ['List', (r) => requestCount(r, r.lists), 'num wide'],
  ['Delete', (r) => requestCount(r, r.deletes), 'num wide'],
  ['Failed', (r) => requestCount(r, r.failed), 'num'],
];

/**
 * @param {StoreRequests} node
 * @param {number} n
 */
function requestCount(node, n) {
  return node.answered ? number(n) : 'unknown';
}

/** @param {Restore} restore */
function selection({ stream, topic, as_stream, as_topic }) {
  const name = (/** @type {(string | undefined)[]} */ ...parts) => label(parts.filter(Boolean).join(' / '));
  const [from, to] = [name(stream, topic), name(as_stream || stream, as_topic || topic)];
  return from === to ? from || 'everything' : `${from} as ${to}`;
}

/** @param {{restore: Restore, may: boolean}} props */
function RestoreCard({ restore, may }) {
  const { phase, ended_at: ended, delay, failure } = restore;
  const cancellable = phase === 'creating' || phase === 'importing';
  /** @type {[string, unknown][]} */
  const facts = [
    ['state', phase],
    ['restores', selection(restore)],
    ['as of', toSeconds(restore.time)],
    ['from', `${restore.backup} in ${label(restore.url)}`],
    ended ? ['ended', toSeconds(ended)] : ['started', toSeconds(restore.started_at)],
  ];
  if (cancellable) facts.push(['partitions', `${number(restore.partitions_done)} of ${number(restore.partitions)}`]);
  if (cancellable) facts.push(['copied', html`<${Progress} of=${restore} />`]);
  const tools = html`
    <${ShowCommand} action=${restoreStatus} />
    ${cancellable && html`<${Button} class="critical toned" may=${may} right=${right} onClick=${opens(CancelRestore)}>Cancel…<//>`}`;
  return html`
    ${delay && html`<${Notice} tone="warning" title="The restore waits for the store">${sentence(delay)}<//>`}
    ${failure && html`<${Notice} tone="critical" title="The restore has failed">${sentence(failure)}<//>`}
    <${Card} title=${ended ? 'Last restore' : 'Running restore'} tools=${tools}><div class="padded"><${Facts} pairs=${facts} /></div><//>`;
}

/** @param {{data: Restores, may: boolean}} props */
function Paused({ data: { retention_paused: topics, retention_paused_topics: names }, may }) {
  const resume = html`<${Button} may=${may} right=${right} onClick=${opens(ResumeRetention, { topics })}>Resume retention…<//>`;
  return html`
    <${Card} title="Retention is paused in ${count(topics, 'topic')}" tools=${resume}>
      <p class="padded">
        Expiry, size limits and compaction delete nothing in ${names.map(label).join(', ')}${names.length < topics && ' …'}, so the disk fills.
      </p>
    <//>`;
}

/** @param {{may: boolean}} props */
function Status({ may }) {
  useTicks(); // Progress changes without an event.
  const [result, restores] = [useData(backupStatus, kinds), useData(restoreStatus, kinds)];
  const { store, encrypted, unavailable } = result.data ?? {};
  const restoring = (/** @type {Restores} */ data) => html`
    ${data.restore && html`<${RestoreCard} restore=${data.restore} may=${may} />`}
    ${data.retention_paused > 0 && html`<${Paused} data=${data} may=${may} />`}`;
  const page = (/** @type {Backups} */ data) => html`
    <${Trouble} data=${data} />
    ${data.store && html`<${Summary} data=${data} />`}
    <${Loaded} result=${restores}>${restoring}<//>
    <${Tier} sizes=${data.tier}><${Table} columns=${requestColumns} rows=${data.requests ?? []} /><//>
    <${Card} title="Kept backups" tools=${html`<${ShowCommand} action=${backupStatus} />`}>
      <${Table} columns=${columns(may)} rows=${[...data.backups].reverse()} empty="There is no backup yet." />
    <//>`;
  return html`
    <${Heading} title="Backups" note=${store ? [label(store), encrypted ? 'encrypted' : 'not encrypted'] : undefined}>
      <${Button} may=${may} right=${right} disabled=${Boolean(unavailable)} onClick=${opens(CreateBackup)}>Back up now…<//>
    <//>
    <${Loaded} result=${result}>${page}<//>`;
}

/** @param {PageProps} props */
export function BackupsPage({ can }) {
  if (can.read_server) return html`<${Status} may=${can.manage_server} />`;
  return html`<${Heading} title="Backups" /><${MissingRight} to="see the backups" right=${needed.monitor} />`;
}
