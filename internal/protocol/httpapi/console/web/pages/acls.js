// @ts-check
/** @import {ACL, Column, PageProps} from '../api/types.js' */

import { listACLs } from '../api/acls.js';
import { NewACL, RemoveACL } from '../dialogs/acl.js';
import { label } from '../lib/format.js';
import { aclText } from '../lib/grant.js';
import { needed } from '../lib/roles.js';
import { html } from '../lib/view.js';
import { Button } from '../ui/controls.js';
import { opens } from '../ui/dialog.js';
import { Heading } from '../ui/layout.js';
import { MissingRight, Notice } from '../ui/notice.js';
import { Listing } from '../ui/table.js';

/** @param {ACL} acl */
const rule = (acl) => html`
  <span class="badge ${acl.deny ? 'warning' : 'accent'}">${acl.deny ? 'deny' : 'allow'}</span> ${label(aclText(acl))}
  ${acl.warning && html`<div class="dim">Warning: ${acl.warning}.</div>`}`;

/** @param {{enforced: boolean}} props */
function Enforcement({ enforced }) {
  if (enforced) return undefined;
  return html`
    <${Notice} tone="warning" title="ACLs allow more than they do in Kafka">
      <code>galgo acl report</code> shows who depends on that, and <code>galgo acl enforce</code> ends it.
    <//>`;
}

/** @param {PageProps} props */
export function ACLsPage({ can }) {
  const may = { may: can.manage_users, right: needed.admin };
  const remove = (/** @type {ACL} */ acl) => html`
    <${Button} class="quiet" name="Remove ${label(aclText(acl))} for ${label(acl.principal)}" ...${may} onClick=${opens(RemoveACL, { acl })}>Remove…<//>`;
  /** @type {Column<ACL>[]} */
  const columns = [
    ['Principal', (acl) => label(acl.principal), 'wraps short'],
    ['Rule', rule, 'wraps'],
    [html`<span class="unseen">Actions</span>`, remove, 'num'],
  ];
  const list = html`<${Listing} of="acls" action=${listACLs} kinds=${['metadata']} columns=${columns} above=${Enforcement} empty="No ACLs." />`;
  return html`
    <${Heading} title="ACLs" above=${[['Users', '#/users']]} note=${['A role is a set of ACLs; grant it on the page of its user. A denial overrides all that is allowed.']}>
      <${Button} class="primary" icon="plus" ...${may} onClick=${opens(NewACL)}>New ACL<//>
    <//>
    ${can.read_users ? list : html`<${MissingRight} to="see the ACLs" right=${needed.monitor} />`}`;
}
