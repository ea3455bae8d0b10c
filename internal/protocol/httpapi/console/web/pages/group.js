// One consumer group, with all its topics.

import { wholeGroup } from '../api/actions.js';
import { useData } from '../api/changes.js';
import { Delete } from '../dialogs/destroy.js';
import { MoveGroup } from '../dialogs/move.js';
import { href, partOf, placeOf, topicOf, topicPath } from '../lib/address.js';
import { count, label, localTime, number, protocolName } from '../lib/format.js';
import { needed } from '../lib/roles.js';
import { html } from '../lib/view.js';
import { Button } from '../ui/controls.js';
import { opens, ShowCommand } from '../ui/dialog.js';
import { Card, Figure, Heading } from '../ui/layout.js';
import { Loaded } from '../ui/notice.js';
import { Table } from '../ui/table.js';
import { ageOf, LagCurve, lagOf, TopicLink } from './groups.js';

// Members are numbered, because all consumers of a program may have one client id.
const memberName = (member) =>
  html`<span class="badge">${member.number}</span> ${label(member.client_id ?? `${protocolName(member.protocol)} client`)}`;

function assignments(member) {
  const lines = member.assignments.filter(({ partitions }) => partitions.length > 0);
  return lines.length > 0
    ? lines.map(({ topic, partitions }) => html`<div><span class="dim">${label(topic)}</span> ${partitions.join(', ')}</div>`)
    : 'none';
}

const memberColumns = [
  ['Member', (member) => html`${memberName(member)}<div class="dim">${member.address}${member.node && ` at ${label(member.node)}`}</div>`, 'wraps'],
  ['Partitions', assignments, 'wraps'],
];

function Partitions({ group, topic, members }) {
  const next = ({ partition, next_offset: offset, lag, no_commit }) => {
    if (no_commit) return html`<span class="dim">no commit</span>`;
    const to = href(topicPath(topicOf(topic)), { partition, offset, message: placeOf({ partition, offset }) });
    return lag > 0 ? html`<a data-row href=${to} title="Show the next message">${offset}</a>` : offset;
  };
  const owner = ({ partition }) => {
    const found = members.find((member) => member.assignments.some((one) => one.topic === topic.name && one.partitions.includes(partition)));
    return found ? memberName(found) : '–';
  };
  const columns = [
    ['Partition', (p) => p.partition],
    ['Member', owner, 'name wide'],
    ['Next offset', next, 'num'],
    ['End', (p) => p.end_offset, 'num wide'],
    ['Lag', lagOf, 'num'],
    [html`Oldest<span class="wide"> unread</span>`, ageOf, 'num'],
  ];
  const several = group.topics.length > 1;
  const remove = opens(Delete, { kind: 'group', thing: partOf(group, topic), stays: several });
  const tools = html`
    ${several && html`<span class="dim">lag ${lagOf(topic)}</span>`}
    <${Button} class="quiet" name=${several ? `Delete the group in ${label(topic.name)}` : 'Delete the group'} may=${topic.can.delete} right=${needed.groupAdmin}
      onClick=${remove}>Delete…<//>`;
  return html`
    <${Card} title=${label(topic.name)} heading=${html`<${TopicLink} topic=${topic} />`} tools=${tools}>
      <${Table} columns=${columns} rows=${topic.partitions ?? []} empty="The topic has no partitions." />
    <//>`;
}

function Group({ group }) {
  const deserted = group.member_count === 0 && group.lag > 0;
  const members = (group.members ?? []).map((member, i) => ({ ...member, number: i + 1 }));
  const curve = html`<${Card} title="Lag while you watch"><div class="padded stack tight"><${LagCurve} group=${group} large /></div><//>`;
  const note = ['Consumer group', protocolName(group.protocol), group.state, count(group.topics.length, 'topic')];
  return html`
    <${Heading} title=${group.name} above=${[['Groups', '#/groups']]} note=${note}>
      <${ShowCommand} action=${wholeGroup(group)} />
      <${Button} may=${group.topics.some((topic) => topic.can.seek)} right=${needed.consumer} onClick=${opens(MoveGroup, { group })}>Move…<//>
    <//>
    <dl class="card figures">
      <${Figure} name="Lag" value=${lagOf(group)}>
        messages to read${group.partitions_without_commit ? `; no commit in ${count(group.partitions_without_commit, 'partition')}` : ''}
      <//>
      <${Figure} name="Oldest unread" value=${ageOf(group)}>${group.oldest_unread && localTime(group.oldest_unread).slice(0, 19)}<//>
      <${Figure} name="Members" tone=${deserted ? 'warning' : undefined} value=${number(group.member_count)}>
        ${deserted && 'Start a consumer, or delete the group if it is no longer used.'}
      <//>
    </dl>
    <div class="halves">
      <div class="stack">${group.topics.map((topic) => html`<${Partitions} key=${topic.name} group=${group} topic=${topic} members=${members} />`)}</div>
      <div class="stack">
        ${group.lag !== undefined && curve}
        <${Card} title="Members"><${Table} columns=${memberColumns} rows=${members} empty="The group has no members." /><//>
      </div>
    </div>`;
}

export function GroupPage({ path }) {
  return html`<${Loaded} result=${useData(wholeGroup({ name: path.at(-1) }))}>${(group) => html`<${Group} group=${group} />`}<//>`;
}
