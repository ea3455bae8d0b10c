// @ts-check
// The connections of all nodes.
/** @import {Client, Column, PageProps} from '../api/types.js' */

import { listClients } from '../api/actions.js';
import { useTicks } from '../api/changes.js';
import { groupPath, href, userPath } from '../lib/address.js';
import { label, localTime, protocolName } from '../lib/format.js';
import { needed } from '../lib/roles.js';
import { html } from '../lib/view.js';
import { Age } from '../ui/charts.js';
import { Heading, listed } from '../ui/layout.js';
import { MissingNodes } from '../ui/missing-nodes.js';
import { MissingRight } from '../ui/notice.js';
import { Listing } from '../ui/table.js';

/** @param {Client} client */
const protocol = ({ protocol, transport }) =>
  protocolName(protocol) + (['tcp', 'http'].includes(transport) ? '' : ` over ${protocolName(transport)}`);

/** @param {Client} client */
function user({ user: name, user_id }) {
  if (name !== undefined) return html`<a href=${href(userPath({ name }))}>${label(name)}</a>`;
  return html`<span class="dim">${user_id === undefined ? 'not signed in' : `id ${user_id}`}</span>`;
}

/** @param {Client} client */
const groups = (client) => listed(client.groups.map((name) => html`<a href=${href(groupPath({ name }))}>${label(name)}</a>`));

/** @param {Client} client */
const name = (client) => html`
  ${client.name && html`<div>${label(client.name)}</div>`}
  <div class=${client.name && 'dim'}>${client.address}</div>
  <div class="narrow"><span class="dim">${protocol(client)} at ${label(client.node)}</span><br />${groups(client)}</div>`;

/** @type {Column<Client>[]} */
const columns = [
  ['Client', name, 'name'],
  ['Protocol', protocol, 'wide'],
  ['User', user, 'wraps short'],
  ['Groups', groups, 'wraps wide'],
  ['At node', (client) => label(client.node), 'wide'],
  ['Connected for', (client) => html`<span title=${localTime(client.connected_at)}><${Age} since=${client.connected_at} /></span>`, 'num wide'],
];

/** @param {PageProps} props */
export function ClientsPage({ can }) {
  useTicks(); // Connections come and go without an event.
  const list = html`<${Listing} of="clients" action=${listClients} kinds=${['metadata', 'tick']} columns=${columns} above=${MissingNodes} empty="No client is connected." />`;
  return html`
    <${Heading} title="Clients" note=${['One row for each connection, at all nodes']} />
    ${can.read_server ? list : html`<${MissingRight} to="see the clients" right=${needed.monitor} />`}`;
}
