import { groupLag } from '../api/actions.js';
import { useData } from '../api/changes.js';
import { Delete } from '../dialogs/destroy.js';
import { MoveGroup } from '../dialogs/move.js';
import { href, placeOf, streamOf, streamPath, topicOf, topicPath } from '../lib/address.js';
import { count, label, localTime, number } from '../lib/format.js';
import { html } from '../lib/view.js';
import { Button } from '../ui/controls.js';
import { opens, ShowCommand } from '../ui/dialog.js';
import { Card, Figure, Heading } from '../ui/layout.js';
import { Loaded } from '../ui/notice.js';
import { Table } from '../ui/table.js';
import { ageOf, LagCurve, lagOf } from './groups.js';

const memberColumns = [
  ['Member', (member) => (member.kafka_client_id === undefined ? member.id : label(`${member.id} (Kafka: ${member.kafka_client_id})`))],
  ['Address', (member) => member.address ?? '–', 'wide'],
  ['At node', (member) => label(member.node ?? '–')],
  ['Partitions', (member) => member.partitions.join(', ') || 'none', 'wraps'],
];

function Partitions({ group }) {
  const next = ({ partition, next_offset: offset, lag }) => {
    const to = href(topicPath(topicOf(group)), { partition, offset, message: placeOf({ partition, offset }) });
    return lag > 0 ? html`<a data-row href=${to} title="Show the next message">${offset}</a>` : offset;
  };
  const columns = [
    ['Partition', (p) => p.partition],
    ['Member', (p) => group.members?.find((member) => member.partitions.includes(p.partition))?.id ?? '–', 'wide'],
    ['Next offset', next, 'num'],
    ['End', (p) => p.end_offset, 'num wide'],
    ['Lag', lagOf, 'num'],
    ['Oldest unread', ageOf, 'num'],
  ];
  return html`<${Card} title="Partitions"><${Table} columns=${columns} rows=${group.partitions ?? []} empty="The topic has no partitions." /><//>`;
}

function Group({ group }) {
  const above = [
    [group.stream, href(streamPath(streamOf(group)))],
    [group.topic, href([...topicPath(topicOf(group)), 'groups'])],
  ];
  const deserted = group.member_count === 0 && group.lag > 0;
  return html`
    <${Heading} title=${group.name} above=${above} note=${['Consumer group', `id ${group.id}`]}>
      <${ShowCommand} action=${groupLag(group)} />
      <${Button} class="critical toned" may=${group.can.delete} right="read_topic" onClick=${opens(Delete, { kind: 'group', thing: group })}>
        Delete…
      <//>
      <${Button} may=${group.can.seek} right="poll_messages" onClick=${opens(MoveGroup, { group })}>Move…<//>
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
      <${Partitions} group=${group} />
      <div class="stack">
        <${Card} title="Lag while you watch"><div class="padded stack tight"><${LagCurve} group=${group} large /></div><//>
        <${Card} title="Members"><${Table} columns=${memberColumns} rows=${group.members ?? []} empty="The group has no members." /><//>
      </div>
    </div>`;
}

export const GroupPage = ({ path }) => html`<${Loaded} result=${useData({ path })}>${(group) => html`<${Group} group=${group} />`}<//>`;
