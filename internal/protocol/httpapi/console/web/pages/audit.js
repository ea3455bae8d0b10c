// @ts-check
// The audit records.
/** @import {AuditCoverage, AuditRecord, Column, PageProps} from '../api/types.js' */

import { listAudit } from '../api/actions.js';
import { useTicks } from '../api/changes.js';
import { address, go, here } from '../lib/address.js';
import { label, sentence, shortTime } from '../lib/format.js';
import { needed } from '../lib/roles.js';
import { useStore } from '../lib/store.js';
import { html } from '../lib/view.js';
import { Button, Field, useForm } from '../ui/controls.js';
import { Heading } from '../ui/layout.js';
import { MissingNodes } from '../ui/missing-nodes.js';
import { MissingRight, Notice } from '../ui/notice.js';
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

/** The parameters of the address and of the request, with their labels. */
const filters = {
  user: 'By user',
  stream: 'Stream',
  topic: 'Topic',
  group: 'Group',
  target_user: 'About user',
  since: 'Since (UTC, or 2h)',
  until: 'Until (UTC, or 1h)',
};

/** @param {{chosen: Record<string, string>}} props */
function Filters({ chosen }) {
  const [values, bind] = useForm(chosen);
  /** @param {Event} event */
  const apply = (event) => {
    event.preventDefault();
    go(here({ ...values, cursor: undefined }));
  };
  return html`
    <form class="finder row" onSubmit=${apply}>
      ${Object.entries(filters).map(([name, text]) => html`<${Field} label=${text} ...${bind(name)} />`)}
      <${Button} type="submit">Apply<//>
    </form>`;
}

/** @param {AuditCoverage} props */
function Coverage({ complete_since, gaps, nodes }) {
  const missing = gaps.map((gap) => `Some ${gap.kind} of ${label(gap.user)} before ${shortTime(gap.before)} are missing. `);
  return html`
    <${MissingNodes} nodes=${nodes.filter((node) => node.answered)} />
    <${Notice} tone="info" title="Complete since ${shortTime(complete_since)}">
      ${missing}The logs of the nodes may have older records.
    <//>`;
}

/** @param {PageProps} props */
export function AuditPage({ can }) {
  useTicks(); // A refusal is recorded without an event.
  const { query } = useStore(address);
  const chosen = Object.fromEntries(Object.keys(filters).map((name) => [name, query[name] ?? '']));
  const list = html`
    <${Filters} key=${JSON.stringify(chosen)} chosen=${chosen} />
    <${Listing} of="records" action=${listAudit(chosen)} kinds=${['metadata', 'tick']} columns=${columns} above=${Coverage} empty="No records to show." />`;
  return html`
    <${Heading} title="Audit records" note=${['Who has changed what, and what was refused.']} />
    ${can.read_audit ? list : html`<${MissingRight} to="see the audit records" right=${needed.auditor} />`}`;
}
