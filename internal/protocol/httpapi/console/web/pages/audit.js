// @ts-check
// The recent audit records of all nodes.
/** @import {AuditRecord, Column, PageProps} from '../api/types.js' */
import { listAudit } from '../api/actions.js';
import { useTicks } from '../api/changes.js';
import { label, sentence, shortTime } from '../lib/format.js';
import { html } from '../lib/view.js';
import { Heading } from '../ui/layout.js';
import { MissingNodes } from '../ui/missing-nodes.js';
import { MissingRight } from '../ui/notice.js';
import { Listing } from '../ui/table.js';

/** @param {AuditRecord} record */
const time = (record) => html`<span title=${record.time}>${shortTime(record.time).slice(0, -4)}</span>`;

/** @param {AuditRecord} record */
function action(record) {
  const { outcome, reason } = record;
  const details = Object.entries(record.details).map(([name, value]) => html`<span class="dim">${label(name)}=</span>${label(value)}${' '}`);
  return html`
    <strong>${sentence(record.action)}</strong> ${outcome !== 'done' && html`<span class="badge warning">${outcome}</span>`}
    ${reason && html` <span class="dim">${label(reason)}</span>`}
    <div class="mono">${details}</div>
    <div class="narrow dim">${time(record)} by ${label(record.user)} from ${record.address}, at ${label(record.node)}</div>`;
}

/** @type {Column<AuditRecord>[]} */
const columns = [
  ['Local time', time, 'dim wide'],
  ['Action', action, 'wraps'],
  ['User', (record) => label(record.user), 'wraps wide'],
  ['From', (record) => record.address, 'dim wide'],
  ['At node', (record) => label(record.node), 'dim wide'],
];

/** @param {PageProps} props */
export function AuditPage({ can }) {
  useTicks(); // A refusal is recorded without an event.
  const list = html`<${Listing} of="records" action=${listAudit} kinds=${['metadata', 'tick']} columns=${columns} above=${MissingNodes} empty="No records to show." />`;
  return html`
    <${Heading} title="Audit records" note=${['The last 1,000 changes and 1,000 refusals of each node since it started. Its log has the older ones.']} />
    ${can.manage_server ? list : html`<${MissingRight} to="see the audit records" right="manage_servers" />`}`;
}
