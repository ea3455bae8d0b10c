// @ts-check
// The replicas that move between nodes.
/** @import {Action, Column, Move, Moves, ServerRights} from '../api/types.js' */

import { useData } from '../api/changes.js';
import { count, duration, label, sentence, size } from '../lib/format.js';
import { needed } from '../lib/roles.js';
import { galgo } from '../lib/shell.js';
import { html } from '../lib/view.js';
import { Button } from '../ui/controls.js';
import { ActionDialog, opens, ShowCommand } from '../ui/dialog.js';
import { Card } from '../ui/layout.js';
import { Table } from '../ui/table.js';

/** @type {Action} */
export const listNodes = { path: ['nodes'], command: galgo('node list') };
/** @type {Action} */
export const listMoves = { path: ['cluster', 'moves'], command: galgo('cluster moves') };
/** @type {(paused: boolean) => Action} */
const setPaused = (paused) => ({
  method: 'POST',
  path: ['cluster', 'balance'],
  body: { paused },
  command: galgo('cluster balance', [paused ? 'pause' : 'resume']),
});

/**
 * Returns the response to a request about the nodes, or nothing on a single node. Bytes move without an event.
 * @param {Action} action
 * @param {boolean} isCluster
 */
export const useInCluster = (action, isCluster) => useData(isCluster ? action : undefined, ['metadata', 'cluster', 'tick']).data;

/** @param {{paused: boolean}} props */
function Switch({ paused }) {
  const verb = paused ? 'Resume' : 'Pause';
  return html`
    <${ActionDialog} title="${verb} the moves" verb=${verb} build=${() => setPaused(!paused)}>
      <p>While they are paused the cluster begins no move by itself, not even for a node that is dead or draining. Those that have begun go on.</p>
    <//>`;
}

/** @param {Move} move */
const subject = ({ group, topic, partition }) => {
  if (group === 0) return 'The metadata';
  return topic ? `${label(topic)}, partition ${partition}` : `Group ${group}`;
};

/**
 * Returns the nodes that only the first list has. If both have the same nodes, only the preferred primary moves.
 * @type {(names: string[], without: string[]) => string}
 */
const others = (names, without) => {
  const only = names.filter((name) => !without.includes(name));
  if (only.length > 0) return label(only.join(', '));
  return names.length === without.length ? `${label(names[0])} as primary` : '–';
};

/** @param {Move} move */
const state = ({ state, stalled, idle_seconds: idle }) =>
  html`<span class="dot ${stalled ? 'critical' : state === 'running' ? 'good' : 'warning'}">${stalled ? `stalled for ${duration(idle)}` : state}</span>`;

/** @type {Column<Move>[]} */
const columns = [
  ['Replicas of', subject, 'wraps short'],
  ['Leaves', (move) => (move.to.length > 0 ? others(move.from, move.to) : '–'), 'wide'],
  ['Goes to', (move) => others(move.to, move.from), 'wide'],
  ['State', state],
  ['Left', (move) => (move.to.length > 0 ? size(move.bytes_left) : '–'), 'num wide'],
  ['Waits for', (move) => html`${label(move.waits_for)}${move.cause && html`<span class="dim"> · ${move.cause}</span>`}`, 'wraps'],
];

/** @param {{moves: Moves, can: ServerRights}} props */
export function MovesCard({ moves: { moves, total, paused, rate_limit: limit, bytes_left: left, under_replicated_partitions: lacking }, can }) {
  const facts = [
    paused && 'paused',
    total > 0 && `${count(total, 'move')}, ${size(left)} left of those that run`,
    lacking > 0 && `${count(lacking, 'partition')} under-replicated`,
    limit > 0 ? `each node copies at most ${size(limit)} / s` : 'no rate limit',
  ];
  return html`
    <${Card} title="Moves" tools=${html`<${ShowCommand} action=${listMoves} />`}>
      <${Table} columns=${columns} rows=${moves} empty="No replica has to move." />
      <div class="bottom row">
        <span class="grow dim">${sentence(facts.filter(Boolean).join(' · '))}</span>
        <${Button} class="quiet" may=${can.manage_server} right=${needed.admin} onClick=${opens(Switch, { paused })}>${paused ? 'Resume…' : 'Pause…'}<//>
      </div>
    <//>`;
}
