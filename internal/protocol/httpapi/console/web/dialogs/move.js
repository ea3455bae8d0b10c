import { seek } from '../api/actions.js';
import { useData } from '../api/changes.js';
import { clocks, count, label, localTime, number, parseTime, parseWhole, timeExamples } from '../lib/format.js';
import { html, useMemo } from '../lib/view.js';
import { attempt, Field, partitionOptions, useForm } from '../ui/controls.js';
import { ActionDialog } from '../ui/dialog.js';
import { Loaded, Notice, tell } from '../ui/notice.js';
import { Table } from '../ui/table.js';

const targets = Object.entries({ start: 'The start', end: 'The end', time: 'A time', offset: 'An offset' });

const bound = (moves, member) => (moves.some((move) => move.at_most && move[member] > 0) ? 'at most ' : '');

const columns = [
  ['Partition', (move) => html`${move.topic && html`<span class="dim">${label(move.topic)}</span> `}${move.partition}`, 'name'],
  ['Next offset', (move) => `${move.from_offset} → ${move.to_offset}`, 'num'],
  ['Again', (move) => bound([move], 'repeated') + number(move.repeated), 'num'],
  ['Skipped', (move) => bound([move], 'skipped') + number(move.skipped), 'num'],
];

const sum = (result, member) => result.partitions.reduce((total, move) => total + move[member], 0);

function effect(result) {
  const repeated = bound(result.partitions, 'repeated') + count(sum(result, 'repeated'), 'message');
  return `reads ${repeated} again and skips ${bound(result.partitions, 'skipped')}${number(sum(result, 'skipped'))}`;
}

function targetOf({ to, time, clock, offset, partition }) {
  const partitions = partition ? [Number(partition)] : undefined;
  if (to === 'time') return { time: parseTime(time), clock: clock || undefined, partitions };
  if (to === 'offset') return { offset: parseWhole(offset, 'an offset'), partitions };
  return { to, partitions };
}

function OtherClock({ moves }) {
  const differing = moves.filter((move) => move.other_clock_offset !== undefined);
  if (differing.length === 0) return null;
  const [{ partition, other_clock_offset: offset }] = differing;
  return html`
    <${Notice} title="The clocks differ in ${count(differing.length, 'partition')}">
      Messages were sent and stored at different times. By the other clock, partition ${partition} would move to offset ${offset}.
    <//>`;
}

function Preview({ result, time }) {
  const members = html`
    <${Notice} tone="warning" title="The group has ${count(result.member_count, 'member')}">
      Stop its consumers first: they would continue from their current offsets.
    <//>`;
  return html`
    <p><strong>${time ? `From ${localTime(time).slice(0, 19)} on, the` : 'The'} group ${effect(result)}.</strong></p>
    <div class="card"><${Table} columns=${columns} rows=${result.partitions} /></div>
    <${OtherClock} moves=${result.partitions} />
    ${result.member_count > 0 && members}`;
}

export function MoveGroup({ group }) {
  const [values, bind, change] = useForm({ to: 'start', time: '1h ago', clock: '', offset: '0', topic: '', partition: '' });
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
        ${values.to === 'time' && html`<${Field} label="Clock" options=${clocks} ...${bind('clock')} />`}
        ${values.to === 'offset' && html`<${Field} label="Offset" inputmode="numeric" ...${bind('offset')} />`}
        ${several && html`<${Field} label="Topic" options=${topics} value=${values.topic} onInput=${chooseTopic} />`}
        ${topic && html`<${Field} label="Partition" options=${partitionOptions('All partitions', topic.partitions?.length)} ...${bind('partition')} />`}
      </div>
      ${error ? html`<p class="dim">${error.message}</p>` : shown}
    <//>`;
}
