import { listGroups, overview, withQuery } from '../api/actions.js';
import { allKinds, outage, useData, useTicks } from '../api/changes.js';
import { count, duration, label, localTime, number, sentence, size } from '../lib/format.js';
import { needed } from '../lib/roles.js';
import { useStore } from '../lib/store.js';
import { html, useRef } from '../lib/view.js';
import { Age, Gauge } from '../ui/charts.js';
import { ShowCommand } from '../ui/dialog.js';
import { Card, Figure, Heading } from '../ui/layout.js';
import { Loaded, MissingRight, Notice } from '../ui/notice.js';
import { Table } from '../ui/table.js';
import { groupColumns } from './groups.js';
import { listMoves, listNodes, MovesCard, useInCluster } from './moves.js';
import { Figures, Nodes, useRates } from './nodes.js';
import { SubjectLinks, toneOf, Verdict } from './problems.js';
import { TopicList } from './topics.js';

const groupsShown = 5;

function CatchingUp({ cluster: { nodes, transfers } }) {
  const { partitions, bytes_done: done, bytes_left: left, bytes_per_second: rate, rate_limit: limit, seconds_left: seconds } = transfers;
  return html`
    <dl class="card figures">
      <${Figure} name="Catching up at ${label(nodes.find((node) => node.answering).name)}" value=${count(partitions, 'partition')}>
        from the other nodes
      <//>
      <${Figure} name="Copied" value=${size(done)}><${Gauge} part=${done} whole=${Math.max(done + left, 1)} />${size(left)} left<//>
      <${Figure} name="Rate" value="${size(rate)} / s">${limit > 0 ? `limited to ${size(limit)} / s` : 'no limit'}<//>
      <${Figure} name="Time left" value=${seconds ? duration(seconds) : 'unknown'}>at this rate<//>
    </dl>`;
}

const logEntry = (entry) => html`
  <strong class="dot ${toneOf(entry)}"><span class="unseen">${entry.severity}: </span>${sentence(entry.message)}</strong>
  ${entry.topics && html`<p><${SubjectLinks} about=${entry} /></p>`}
  <p class="mono dim">${label(entry.details)}</p>
  <p>${sentence(entry.next)}</p>`;

const logColumns = [
  ['What happened, and what to do', logEntry, 'wraps'],
  ['Times', (entry) => number(entry.count), 'num wide'],
  ['Last', (entry) => html`<span title=${localTime(entry.time)}><${Age} since=${entry.time} /> ago</span>`, 'num'],
];

function GroupsBehind() {
  const { name, topics, curve, lag, age } = groupColumns;
  const result = useData(withQuery(listGroups(undefined, 'lag'), { limit: groupsShown }));
  const table = ({ groups }) => html`
    <${Table} columns=${[name, topics, curve, lag, age]} rows=${groups.filter((group) => group.lag > 0 || group.lag_partial)} empty="No group is known to be behind." />`;
  return html`
    <${Card} title="Groups furthest behind" tools=${html`<a href="#/groups?sort=lag">All groups</a>`}>
      ${result.error && !result.data ? html`<p class="empty">The lag cannot be measured now.</p>` : html`<${Loaded} result=${{ data: result.data }}>${table}<//>`}
    <//>`;
}

function Health({ can, query }) {
  useTicks();
  const result = useData(overview, [...allKinds, 'tick']); // Traffic, disks and the age of a lag change without an event.
  const current = !useStore(outage) && !result.error;
  const cluster = result.data?.cluster;
  const rateOf = useRates(cluster?.nodes ?? []);
  const hadPeers = useRef(false); // A single node refuses these requests, but a cluster that has shrunk to one does not.
  hadPeers.current ||= (cluster?.nodes.length ?? 0) > 1;
  const [listed, moves] = [useInCluster(listNodes, hadPeers.current), useInCluster(listMoves, hadPeers.current)];
  const page = (data) => html`
    ${current && html`<${Verdict} data=${data} />`}
    ${data.totals.streams === 0 && html`<${Notice}>The server has no data yet: <a href="#/streams">begin with a stream</a>.<//>`}
    ${cluster.transfers.partitions > 0 && html`<${CatchingUp} cluster=${cluster} />`}
    <${Figures} data=${data} rateOf=${rateOf} />
    <${Nodes} data=${data} can=${can} rateOf=${rateOf} chosen=${query.node} listed=${listed?.nodes} />
    ${moves && html`<${MovesCard} moves=${moves} can=${can} />`}
    <${GroupsBehind} />
    <${Card} title="Errors and warnings of the last hour"><${Table} columns=${logColumns} rows=${data.log} empty="None at this node." /><//>`;
  return html`
    <${Heading} title="Overview" note=${cluster && [label(cluster.name), `galgo ${cluster.version}`]}><${ShowCommand} action=${overview} /><//>
    <${Loaded} result=${result}>${page}<//>`;
}

export function OverviewPage({ can, query }) {
  if (can.read_server) return html`<${Health} can=${can} query=${query} />`;
  return html`
    <${Heading} title="Overview" />
    <${MissingRight} to="see the state of the server" right=${needed.monitor} />
    <${TopicList} />`;
}
