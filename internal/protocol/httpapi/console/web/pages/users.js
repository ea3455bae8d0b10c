// @ts-check
/** @import {Column, PageProps, User} from '../api/types.js' */
import { listUsers } from '../api/users.js';
import { NewUser } from '../dialogs/user.js';
import { href, userPath } from '../lib/address.js';
import { label, localTime, number } from '../lib/format.js';
import { targetText } from '../lib/grant.js';
import { html } from '../lib/view.js';
import { Button } from '../ui/controls.js';
import { opens } from '../ui/dialog.js';
import { Heading } from '../ui/layout.js';
import { MissingRight } from '../ui/notice.js';
import { Listing, RowLink } from '../ui/table.js';

const grantsShown = 2;

/** @param {User} user */
function rights({ root, grants, acls }) {
  if (root) return 'all';
  if (grants.length === 0) return html`<span class="dim">${acls ? 'only ACLs' : 'none'}</span>`;
  const lines = grants
    .slice(0, grantsShown)
    .map((grant) => html`<div>${grant.rights.join(', ')} <span class="dim">on ${label(targetText(grant))}</span></div>`);
  return html`${lines}${grants.length > grantsShown && html`<div class="dim">and ${number(grants.length - grantsShown)} more</div>`}`;
}

/** @param {User} user */
const name = (user) => html`
  <${RowLink} to=${href(userPath(user))} name=${user.name} /> ${user.root && html`<span class="badge accent">root</span>`}
  ${!user.active && html`<span class="badge warning">inactive</span>`}
  <div class="narrow">${rights(user)}</div>`;

/** @type {Column<User>[]} */
const columns = [
  ['User', name, 'name'],
  ['Permissions', rights, 'wraps wide'],
  ['Tokens', (user) => number(user.token_count), 'num'],
  ['Created', (user) => !user.root && localTime(user.created_at).slice(0, 16), 'num dim wide'],
];

/** @param {PageProps} props */
export function UsersPage({ can }) {
  return html`
    <${Heading} title="Users">
      <a href="#/acls">ACLs</a>
      <${Button} class="primary" icon="plus" may=${can.manage_users} right="manage_users" onClick=${opens(NewUser)}>New user<//>
    <//>
    ${!can.read_users && html`<${MissingRight} to="see other users" right="read_users" />`}
    <${Listing} of="users" action=${listUsers} kinds=${['metadata']} columns=${columns} empty="No users to show." />`;
}
