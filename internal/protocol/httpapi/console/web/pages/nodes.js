// @ts-check
// The nodes of the overview, and the figures that are sums over them.
/** @import {Column, Counter, ListedNode, Load, Node, Overview, Problem, ServerRights} from '../api/types.js' */

import { stepDown } from '../api/actions.js';
import { count, label, number, perSecond, size } from '../lib/format.js';
import { needed } from '../lib/roles.js';
import { html, useEffect, useRef } from '../lib/view.js';
import { Age, Curve, Gauge } from '../ui/charts.js';
import { Button } from '../ui/controls.js';
import { ActionDialog, opens } from '../ui/dialog.js';
import { Card, Figure } from '../ui/layout.js';
import { tell } from '../ui/notice.js';
import { Table } from '../ui/table.js';
import { toneOf } from './problems.js';

/** @typedef {(node: Node, counter: Counter) => number | undefined} RateOf */

const rateSpan = 3000;

/**
 * Returns the traffic per second of a node, measured between responses that are some seconds apart.
 * @param {Node[]} nodes
 * @returns {RateOf}
 */
export function useRates(nodes) {
  /** @type {Map<string, Load[]>} */
  const seen = useRef(new Map()).current;
  for (const { name, load } of nodes) {
    if (!load) continue;
    const loads = (seen.get(name) ?? []).filter((earlier) => earlier.started_at === load.started_at && earlier.time < load.time);
    const oldEnough = loads.findLastIndex((earlier) => Date.parse(load.time) - Date.parse(earlier.time) >= rateSpan);
    seen.set(name, [...loads.slice(Math.max(oldEnough, 0)), load]);
  }
  return ({ name, load }, counter) => {
    const first = seen.get(name)?.[0];
    const span = load && first ? Date.parse(load.time) - Date.parse(first.time) : 0;
    return load && first && span >= 500 ? (1000 * (Number(load.traffic[counter]) - Number(first.traffic[counter]))) / span : undefined;
  };
}

/** @param {Load} load */
const diskPercent = ({ disk }) => (disk.total > 0 ? Math.ceil(100 - (100 * disk.free) / disk.total) : 0);

/** @type {(problems: Problem[], code: string, node: Node) => string | undefined} */
function toneAt(problems, code, node) {
  const problem = problems.find((one) => one.code === code && one.node === node.name);
  return problem && toneOf(problem);
}

/** @param {{data: Overview, rateOf: RateOf}} props */
export function Figures({ data: { problems, cluster, totals, newest_backup_at: backupAt }, rateOf }) {
  const loaded = cluster.nodes.flatMap((node) => (node.load ? [{ ...node, load: node.load }] : []));
  const some = loaded.length < cluster.nodes.length ? ` at ${loaded.length} of ${cluster.nodes.length} nodes` : '';
  const sum = (/** @type {Counter} */ counter) => loaded.reduce((total, node) => total + (rateOf(node, counter) ?? 0), 0);
  const measured = loaded.some((node) => rateOf(node, 'messages_in') !== undefined);
  /** @type {(name: string, messages: Counter) => unknown} */
  const traffic = (name, messages) => html`
    <${Figure} name=${name + some} value=${perSecond(measured ? sum(messages) : undefined)}>
      ${measured && html`<${Curve} id=${name} value=${Math.ceil(sum(messages))} />`}
    <//>`;
  const fullest = loaded.reduce((a, b) => (diskPercent(b.load) > diskPercent(a.load) ? b : a));
  const { disk } = fullest.load;
  return html`
    <dl class="card figures">
      <${Figure} name="Topics" value=${number(totals.topics)}>${count(totals.streams, 'stream')}, ${count(totals.partitions, 'partition')}<//>
      <${Figure} name="Messages" value=${number(totals.messages)}>${size(totals.size)}<//>
      ${traffic('Incoming', 'messages_in')}
      ${traffic('Outgoing', 'messages_out')}
      <${Figure} name="Clients${some}" value=${number(loaded.reduce((total, node) => total + node.load.clients, 0))}>
        <a href="#/clients">Kafka and Iggy</a>
      <//>
      <${Figure} name=${loaded.length > 1 ? 'Fullest disk' : 'Disk'} tone=${toneAt(problems, 'disk_low', fullest)}
        value=${disk.total > 0 ? `${diskPercent(fullest.load)} % used` : 'unknown'}>
        ${disk.total > 0 && html`<${Gauge} part=${disk.total - disk.free} whole=${disk.total} />${size(disk.free)} free`}
      <//>
      <${Figure} name="Last backup" tone=${problems.some(({ code }) => code === 'backup_overdue') ? 'critical' : undefined}
        value=${backupAt ? html`<${Age} since=${backupAt} /> ago` : 'none'}>
        <a href="#/backups">All backups</a>
      <//>
    </dl>`;
}

/** @param {{node: string}} props */
function StepDown({ node }) {
  /** @param {{handed_over: number, kept: number}} result */
  const done = ({ handed_over, kept }) => tell(`${label(node)} has handed over ${count(handed_over, 'consensus group')}, and kept ${number(kept)}.`);
  return html`
    <${ActionDialog} title="Have ${label(node)} step down" verb="Step down" build=${() => stepDown(node)} done=${done}>
      <p>Nodes that are caught up take over as primaries, and it continues as a follower. Nothing is lost. Do this before you restart it.</p>
    <//>`;
}

/** @param {{node: Node, chosen: boolean}} props */
function NodeName({ node, chosen }) {
  useEffect(() => document.querySelector('mark')?.scrollIntoView({ block: 'center' }), [chosen]);
  return html`<${chosen ? 'mark' : 'strong'}>${label(node.name)}<//> ${node.leader && html`<span class="badge accent">primary</span>`}`;
}

/** @type {(node: Node, listed?: ListedNode) => unknown} */
function state(node, listed) {
  const states = [node.status === 'healthy' && node.catching_up ? 'catching up' : node.status, listed?.state ?? 'active'];
  const text = states.filter((one) => one !== 'healthy' && one !== 'active').join(', ') || 'healthy';
  const tone = node.status === 'unreachable' ? 'critical' : text === 'healthy' ? 'good' : 'warning';
  return html`<span class="dot ${tone}" title=${listed?.waits_for && `It waits for ${listed.waits_for}.`}>${text}</span>`;
}

/**
 * chosen is the name of the node to which a link has led. listed has the nodes of a cluster that can grow.
 * @param {{data: Overview, can: ServerRights, rateOf: RateOf, chosen?: string, listed?: ListedNode[]}} props
 */
export function Nodes({ data: { cluster, problems, started_at }, can, rateOf, chosen, listed = [] }) {
  const entry = (/** @type {Node} */ node) => listed.find((one) => one.name === node.name);
  /** @type {Column<Node>[]} */
  const placement = [];
  if (listed.some((one) => one.zone)) placement.push(['Zone', (node) => label(entry(node)?.zone ?? '–'), 'wide']);
  if (listed.length > 0) placement.push(['Replicas', (node) => number(entry(node)?.replicas ?? 0), 'num wide']);
  /** @type {(messages: Counter, bytes: Counter) => (node: Node) => unknown} */
  const traffic = (messages, bytes) => (node) => {
    const rate = rateOf(node, bytes);
    return html`${perSecond(rateOf(node, messages))}${rate ? html`<span class="dim wide"> · ${size(rate)} / s</span>` : ''}`;
  };
  /** @type {(code: string, text: (load: Load) => unknown) => (node: Node) => unknown} */
  const usage = (code, text) => (node) =>
    node.load ? html`<span class="toned ${toneAt(problems, code, node) ?? ''}">${text(node.load)}</span>` : '–';
  /** @type {Column<Node>[]} */
  const columns = [
    ['Node', (node) => html`<${NodeName} node=${node} chosen=${node.name === chosen} />`, 'wraps short'],
    ['State', (node) => state(node, entry(node))],
    ['Address', (node) => `${node.address.includes(':') ? `[${node.address}]` : node.address}:${node.tcp_port}`, 'wide dim'],
    ...placement,
    ['Partitions led', (node) => number(entry(node)?.primaries ?? node.partitions_led), 'num wide'],
    ['Clients', (node) => (node.load ? number(node.load.clients) : '–'), 'num wide'],
    ['Incoming', traffic('messages_in', 'bytes_in'), 'num'],
    ['Outgoing', traffic('messages_out', 'bytes_out'), 'num wide'],
    ['Memory', usage('memory_low', ({ memory }) => (memory.process > 0 ? size(memory.process) : '–')), 'num wide'],
    ['Disk', usage('disk_low', (load) => html`${diskPercent(load)} %<span class="dim wide"> · ${size(load.disk.free)} free</span>`), 'num'],
  ];
  const node = cluster.nodes.find((one) => one.answering)?.name ?? '';
  const stepDownButton = html`
    <${Button} class="quiet" may=${can.manage_server} right=${needed.admin} onClick=${opens(StepDown, { node })}>Step down…<//>`;
  return html`
    <${Card} title="Nodes">
      <${Table} columns=${columns} rows=${cluster.nodes} />
      <div class="bottom row">
        <span class="grow dim">Connected to ${label(node)}, up for <${Age} since=${started_at} /></span>
        ${cluster.nodes.length > 1 && stepDownButton}
      </div>
    <//>`;
}
