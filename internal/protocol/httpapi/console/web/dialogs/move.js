import { seek } from '../api/actions.js';
import { useData } from '../api/changes.js';
import { count, label, localTime, number, parseTime, parseWhole, timeExamples } from '../lib/format.js';
import { html, useMemo } from '../lib/view.js';
import { attempt, Field, partitionOptions, useForm } from '../ui/controls.js';
import { ActionDialog } from '../ui/dialog.js';
import { Loaded, Notice, tell } from '../ui/notice.js';
import { Table } from '../ui/table.js';

const targets = Object.entries({ start: 'The start', end: 'The end', time: 'A time', offset: 'An offset' });

const columns = [
  ['Partition', (move) => html`${move.topic && html`<span class="dim">${label(move.topic)}</span> `}${move.partition}`, 'name'],
  ['Next offset', (move) => `${move.from_offset} → ${move.to_offset}`, 'num'],
  ['Again', (move) => number(move.repeated), 'num'],
  ['Skipped', (move) => number(move.skipped), 'num'],
];

const sum = (result, member) => result.partitions.reduce((total, move) => total + move[member], 0);
const effect = (result) => `reads ${count(sum(result, 'repeated'), 'message')} again and skips ${number(sum(result, 'skipped'))}`;

function targetOf({ to, time, offset, partition }) {
  const partitions = partition ? [Number(partition)] : undefined;
  if (to === 'time') return { time: parseTime(time), partitions };
  if (to === 'offset') return { offset: parseWhole(offset, 'an offset'), partitions };
  return { to, partitions };
}

function Preview({ result, time }) {
  const members = html`
    <${Notice} tone="warning" title="The group has ${count(result.member_count, 'member')}">
      Stop its consumers first: they would continue from their current offsets.
    <//>`;
  return html`
    <p><strong>${time ? `From ${localTime(time).slice(0, 19)} on, the` : 'The'} group ${effect(result)}.</strong></p>
    <div class="card"><${Table} columns=${columns} rows=${result.partitions} /></div>
    ${result.member_count > 0 && members}`;
}

export function MoveGroup({ group }) {
  const [values, bind, change] = useForm({ to: 'start', time: '1h ago', offset: '0', topic: '', partition: '' });
  const several = group.topics.length > 1;
  const topic = several ? group.topics.find(({ name }) => name === values.topic) : group.topics[0];
  const topics = [['', 'All topics'], ...group.topics.map(({ name }) => [name, name])];
  const chooseTopic = (event) => change({ topic: event.target.value, partition: '' });
  // Read once for each edit, so that "1h ago" is the same moment in the preview and in the move.
  const { value: target, error } = useMemo(() => attempt(() => targetOf(values)), [values]);
  const preview = useData(target && seek(group, topic, { ...target, dry_run: true }));
  const ready = !preview.stale && !preview.error && preview.data?.member_count === 0;
  const build = () => seek(group, topic, target ?? targetOf(values));
  const done = (result) => tell(`The group is moved: it ${effect(result)}.`);
  const shown = html`<${Loaded} result=${preview}>${(result) => html`<${Preview} result=${result} time=${target.time} />`}<//>`;
  return html`
    <${ActionDialog} title="Move ${label(group.name)}" verb="Move group" confirm=${group.name} ready=${ready} build=${build} done=${done}>
      <div class="row">
        <${Field} label="Move to" options=${targets} ...${bind('to')} />
        ${values.to === 'time' && html`<${Field} label="Time" placeholder=${timeExamples} ...${bind('time')} />`}
        ${values.to === 'offset' && html`<${Field} label="Offset" inputmode="numeric" ...${bind('offset')} />`}
        ${several && html`<${Field} label="Topic" options=${topics} value=${values.topic} onInput=${chooseTopic} />`}
        ${topic && html`<${Field} label="Partition" options=${partitionOptions('All partitions', topic.partitions?.length)} ...${bind('partition')} />`}
      </div>
      ${error ? html`<p class="dim">${error.message}</p>` : shown}
    <//>`;
}
