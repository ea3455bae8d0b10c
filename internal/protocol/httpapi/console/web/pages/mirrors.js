// @ts-check
// The mirrors, with their progress, their lag, and what they do not copy.
/** @import {Column, Mirror, MirroredTopic, PageProps} from '../api/types.js' */

import { useData, useTicks } from '../api/changes.js';
import { listMirrors, mirrorStatus } from '../api/mirrors.js';
import { count, duration, label, number, size } from '../lib/format.js';
import { needed } from '../lib/roles.js';
import { html } from '../lib/view.js';
import { Age, Gauge } from '../ui/charts.js';
import { ShowCommand } from '../ui/dialog.js';
import { Card, Facts, Heading } from '../ui/layout.js';
import { Loaded, MissingRight, Notice } from '../ui/notice.js';
import { Table } from '../ui/table.js';

const kinds = ['metadata', 'tick'];

/**
 * A partition that was not measured must not pass for one without lag.
 * @type {(topics: MirroredTopic[], show: (copied: number, lag: number) => unknown) => unknown}
 */
function measured(topics, show) {
  const following = topics.filter((t) => t.state !== 'promoted');
  if (following.length === 0) return '–';
  if (following.some((t) => t.measured < t.partitions)) return 'unknown';
  const sum = (/** @type {'copied' | 'lag'} */ of) => following.reduce((total, t) => total + Number(t[of]), 0);
  return show(sum('copied'), sum('lag'));
}

/** @type {(copied: number, lag: number) => unknown} */
function progress(copied, lag) {
  const percent = lag ? Math.floor((100 * copied) / (copied + lag)) : 100;
  return html`<${Gauge} part=${percent} whole=${100} />${percent} %`;
}

/** @type {Column<MirroredTopic>[]} */
const topicColumns = [
  ['Topic', (t) => label(t.name), 'wraps'],
  ['State', (t) => html`${t.state}${t.retention_paused && html` <span class="badge">retention paused</span>`}`],
  ['Partitions', (t) => number(t.partitions), 'num wide'],
  ['Copied', (t) => measured([t], progress), 'wide'],
  ['Lag', (t) => measured([t], (_, lag) => number(lag)), 'num'],
  ['Behind', (t) => measured([t], () => duration(t.lag_ms / 1000)), 'num wide'],
];

/** @type {Column<string[]>[]} */
const missingColumns = ['What', 'State', 'Why'].map((title, i) => [title, (row) => label(row[i]), 'wraps']);

const acceptedState = (/** @type {string} */ reason) => (reason === 'unverified' ? reason : 'skipped');

/** @param {Mirror} mirror */
function missing({ topics, omissions = [] }) {
  const stops = (/** @type {boolean} */ accepted) =>
    topics.flatMap(({ name, stops = [] }) =>
      stops
        .filter((s) => Boolean(s.accepted) === accepted)
        .map((s) => [s.partition < 0 ? name : `${name}, partition ${s.partition}`, accepted ? acceptedState(s.reason) : 'stopped', s.text]),
    );
  const stray = topics.filter((t) => t.stray).map((t) => [t.name, 'missing', `the source has got ${count(t.stray, 'offset')} since the promotion`]);
  return [...stops(false), ...stray, ...omissions.map((o) => [`${o.kind} ${o.name}`, 'left out', o.reason]), ...stops(true)];
}

/** @param {{mirror: Mirror}} props */
function MirrorCards({ mirror }) {
  const { settings, state, topics, complete_at: complete, delays = [] } = mirror;
  const [name, rows] = [label(mirror.name), missing(mirror)];
  /** @type {[string, unknown][]} */
  const facts = [
    ['state', state],
    ['source', label(settings.brokers.join(', '))],
  ];
  if (state !== 'promoted') {
    facts.push(
      ['copied', measured(topics, progress)],
      ['complete', complete ? html`as of <${Age} since=${complete} /> ago` : 'not yet'],
      ['rate', `${size(mirror.bytes_per_second)}/s${settings.rate ? `, at most ${size(settings.rate)}/s for each node` : ''}`],
    );
  }
  return html`
    ${topics.some((t) => t.state === 'stopped') && html`<${Notice} tone="critical" title="Mirror ${name} has stopped partitions">The reasons are below its topics.<//>`}
    ${topics.some((t) => t.stray) && html`<${Notice} tone="critical" title="The source of ${name} has got records after the promotion">Move its producers, and send those records again.<//>`}
    ${delays.map((delay) => html`<${Notice} tone="warning" title="Mirror ${name} waits">${label(delay)}<//>`)}
    <${Card} title=${name} tools=${html`<${ShowCommand} action=${mirrorStatus(mirror.name)} />`}>
      <div class="padded"><${Facts} pairs=${facts} /></div>
      <${Table} columns=${topicColumns} rows=${topics} empty="It has no topic that you may see." />
    <//>
    ${rows.length > 0 && html`<${Card} title="Not copied by ${name}"><${Table} columns=${missingColumns} rows=${rows} /><//>`}`;
}

function All() {
  useTicks(); // Progress changes without an event.
  const none = html`
    <${Notice} title="There is no mirror">
      To follow Kafka, Redpanda or another galgo cluster, run <code>galgo mirror create NAME --from BROKERS</code>.
    <//>`;
  const page = (/** @type {{mirrors: Mirror[]}} */ { mirrors }) =>
    mirrors.length > 0 ? mirrors.map((mirror) => html`<${MirrorCards} key=${mirror.name} mirror=${mirror} />`) : none;
  return html`<${Loaded} result=${useData(listMirrors, kinds)}>${page}<//>`;
}

/** @param {PageProps} props */
export const MirrorsPage = ({ can }) => html`
  <${Heading} title="Mirrors" />
  ${can.read_server ? html`<${All} />` : html`<${MissingRight} to="see the mirrors" right=${needed.monitor} />`}`;
