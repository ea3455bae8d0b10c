import { get } from '../api/actions.js';
import { useData } from '../api/changes.js';
import { NewGroup } from '../dialogs/create.js';
import { DestroyButtons } from '../dialogs/destroy.js';
import { SendMessage } from '../dialogs/send.js';
import { AddPartitions, ChangeSettings } from '../dialogs/topic.js';
import { href, streamOf, streamPath, topicPath } from '../lib/address.js';
import { contents, count, label, localTime, number, sentence, shortTime, size } from '../lib/format.js';
import { needed } from '../lib/roles.js';
import { retentionText, topicMarks, topicTitle } from '../lib/topic.js';
import { html } from '../lib/view.js';
import { Browser } from '../messages/browser.js';
import { Button } from '../ui/controls.js';
import { opens, ShowCommand } from '../ui/dialog.js';
import { Card, Facts, Heading, Links } from '../ui/layout.js';
import { Loaded, MissingRight, Notice } from '../ui/notice.js';
import { RowLink, Table } from '../ui/table.js';
import { Tier } from '../ui/tier.js';
import { GroupList } from './groups.js';
import { SchemasOfTopic } from './schemas.js';

function Messages({ topic, query }) {
  if (!topic.can.read) return html`<${MissingRight} to="read the messages of this topic" right=${needed.viewer} />`;
  if (topic.restoring) return null;
  return html`<${Browser} key=${topic.created_at} topic=${topic} query=${query} />`;
}

function Groups({ topic, query }) {
  return html`
    <${GroupList} topic=${topic} sort=${query.sort}>
      <${Button} icon="plus" may=${topic.can.create_group} right=${needed.consumer} onClick=${opens(NewGroup, { topic })}>New group<//>
    <//>`;
}

const compactedAt = ({ compacted_at: time }) => (time ? shortTime(time).slice(0, -4) : 'never');

function Compaction({ topic: { compaction, partitions = [] } }) {
  if (!compaction) return null;
  const columns = [
    ['Partition', (p) => p.partition],
    ['Last compacted', compactedAt, 'num'],
    ['Messages not yet compacted', (p) => number(p.uncompacted_messages), 'num'],
  ];
  const facts = [
    ['last compacted', compactedAt(compaction)],
    ['not yet compacted', count(compaction.uncompacted_messages, 'message')],
  ];
  return html`
    <${Card} title="Compaction">
      <div class="padded"><${Facts} pairs=${facts} /></div>
      ${partitions.length > 1 && html`<${Table} columns=${columns} rows=${partitions} />`}
    <//>`;
}

function InSync({ partition }) {
  const [replicas, inSync] = [partition.replicas ?? [], partition.in_sync ?? []];
  const missing = replicas.filter((name) => !inSync.includes(name));
  return html`
    <span class=${missing.length > 0 ? 'dot warning' : undefined} title=${label(inSync.join(', '))}>${inSync.length} of ${replicas.length}</span>
    ${missing.length > 0 && html`<div class="dim">not ${label(missing.join(', '))}</div>`}`;
}

const origins = { cluster: 'default of the cluster', node: 'default of the node', kept: 'since its creation', default: 'default' };

function settingFact({ name, alias, value, origin, has_effect, note, description }) {
  const remark = [origins[origin], has_effect ? note : 'no effect'].filter(Boolean).join('; ');
  return [
    html`<span title=${[alias && `Also ${alias}.`, description && `${sentence(description)}.`].filter(Boolean).join(' ')}>${name}</span>`,
    html`${label(value)}${remark && html` <span class="dim">(${remark})</span>`}`,
  ];
}

function Details({ topic }) {
  const columns = [
    ['Partition', ({ partition }) => html`<${RowLink} to=${href(topicPath(topic), { partition })} name=${String(partition)} />`],
    ['Primary', (p) => (p.leader ? label(p.leader) : html`<span class="dot critical">none</span>`), 'wraps short'],
    ...(topic.partitions?.some((p) => p.replicas?.length > 1) ? [['In sync', (p) => html`<${InSync} partition=${p} />`]] : []),
    ['First offset', (p) => p.first_offset, 'num wide'],
    ['End offset', (p) => p.end_offset, 'num wide'],
    [topic.hidden ? 'Stored' : 'Messages', (p) => number(p.message_count), 'num'],
    ['Segments', (p) => number(p.segment_count), 'num wide'],
    ['Size', (p) => size(p.size), 'num'],
  ];
  const change = (text, dialog) =>
    html`<${Button} may=${topic.can.manage} right=${needed.topicAdmin} onClick=${opens(dialog, { topic })}>${text}<//>`;
  const facts = [
    ...(topic.settings ?? []).map(settingFact),
    ['full name', topic.full_name],
    ['stream', html`<a href=${href(streamPath(streamOf(topic)))}>${label(topic.stream)}</a>`],
    ['id', `${topic.id} in stream ${topic.stream_id}`],
    ['created', localTime(topic.created_at).slice(0, 19)],
  ];
  return html`
    <div class="halves">
      <div class="stack">
        <${Card} title="Partitions" tools=${change('Add partitions…', AddPartitions)}>
          <${Table} columns=${columns} rows=${topic.partitions ?? []} empty="The topic has no partitions." />
        <//>
        <${Compaction} topic=${topic} />
        <${Tier} sizes=${topic.tier} />
      </div>
      <${Card} title="Settings" tools=${html`<${ShowCommand} action=${get('topic', topic)} />${change('Change…', ChangeSettings)}`}>
        <div class="padded"><${Facts} pairs=${facts} /></div>
        <div class="bottom row buttons"><${DestroyButtons} kind="topic" thing=${topic} /></div>
      <//>
    </div>`;
}

function Held({ topic }) {
  if (!topic.held_by) return null;
  const holders = topic.held_by.map((holder) => `${holder.kind} ${label(holder.name)} (${size(holder.held_bytes)})`);
  return html`
    <${Notice} tone="warning" title="${size(topic.held_bytes)} stay beyond the retention of this topic">
      Not read yet by ${holders.join(', ')}. Delete an offset, a group or a queue that nobody needs.
    <//>`;
}

function Hidden({ topic: { hidden } }) {
  if (!hidden) return null;
  const { aborted_messages: aborted = 0, pending_messages: pending = 0 } = hidden;
  return html`
    <${Notice} title="Transactions hide ${count(aborted + pending, 'more message')} from readers">
      ${aborted > 0 && `Aborted: ${number(aborted)}. `}
      ${pending > 0 && html`Waiting for an open transaction to end: ${number(pending)}. <code>galgo transaction list</code> shows it.`}
    <//>`;
}

function Mirrored({ topic: { mirror } }) {
  if (!mirror) return null;
  return html`<${Notice} title="The mirror ${label(mirror)} copies this topic">It is read-only until its promotion. <a href="#/mirrors">See the mirror</a><//>`;
}

function Restored({ topic }) {
  const link = html`<a href="#/backups">See the restore</a>`;
  if (topic.restoring) return html`<${Notice} title="This topic is being restored">Its clients wait until the restore ends. ${link}<//>`;
  if (!topic.retention_paused) return null;
  return html`
    <${Notice} tone="warning" title="Retention is paused since the restore">
      Expiry, size limit and compaction delete nothing until you resume it. ${link}
    <//>`;
}

function NotCompacted({ topic }) {
  const reason = !topic.restoring && !topic.retention_paused && topic.compaction?.disabled_reason;
  return reason && html`<${Notice} tone="warning" title="Compaction does not run">${sentence(reason)}, so old values of keys stay.<//>`;
}

function Topic({ topic, tab, query }) {
  const link = (text, ...part) => [text, href([...topicPath(topic), ...part]), part[0] === tab];
  const links = [
    link('Messages'),
    link(html`Groups <span class="badge">${topic.group_count}</span>`, 'groups'),
    link('Schema', 'schema'),
    link('Details', 'details'),
  ];
  const note = [...contents(topic), count(topic.partition_count, 'partition'), `retention: ${retentionText(topic.retention)}`];
  if (topic.sent_bytes) note.push(`${size(topic.sent_bytes)} as sent`);
  if (topic.tier) note.push(`${size(topic.tier.cold_bytes)} cold`);
  return html`
    <${Heading} title=${topicTitle(topic)} marks=${topicMarks(topic)} note=${note}>
      <${Button} icon="send" may=${topic.can.send} right=${needed.producer} onClick=${opens(SendMessage, { topic })}>Send…<//>
    <//>
    <${Mirrored} topic=${topic} />
    <${Restored} topic=${topic} />
    <${Hidden} topic=${topic} />
    <${Held} topic=${topic} />
    <${NotCompacted} topic=${topic} />
    <${Links} class="tabs" name="Topic" links=${links} />
    <${{ groups: Groups, schema: SchemasOfTopic, details: Details }[tab] ?? Messages} topic=${topic} query=${query} />`;
}

export function TopicPage({ path, query }) {
  const result = useData({ path: path.slice(0, 4) });
  return html`<${Loaded} result=${result}>${(topic) => html`<${Topic} topic=${topic} tab=${path[4]} query=${query} />`}<//>`;
}
