// @ts-check
/** @import {Column, PageProps, RoleGrant, User} from '../api/types.js' */

import { listUsers } from '../api/users.js';
import { NewUser } from '../dialogs/user.js';
import { href, userPath } from '../lib/address.js';
import { count, label, localTime, number } from '../lib/format.js';
import { targetText } from '../lib/grant.js';
import { namesOf, needed } from '../lib/roles.js';
import { html } from '../lib/view.js';
import { Button } from '../ui/controls.js';
import { opens } from '../ui/dialog.js';
import { Heading } from '../ui/layout.js';
import { MissingRight } from '../ui/notice.js';
import { Listing, RowLink } from '../ui/table.js';

const linesShown = 3;
const namesShown = 3;

/** @type {(what: string, on: string) => unknown} */
const line = (what, on) => html`<div>${what} <span class="dim">${on}</span></div>`;

/** @param {RoleGrant} grant */
function roleLine(grant) {
  const names = namesOf(grant).map((name) => label(name));
  const more = names.length > namesShown ? ` and ${number(names.length - namesShown)} more` : '';
  return line(grant.role, `for ${names.slice(0, namesShown).join(', ')}${more}`);
}

/** @param {User} user */
function rights({ root, roles = [], grants, other_acls: acls }) {
  if (root) return 'everything';
  const lines = [
    ...roles.map(roleLine),
    ...grants.map((grant) => line(grant.rights.join(', '), `on ${label(targetText(grant))}`)),
    ...(acls ? [html`<div>${count(acls.length, 'ACL')}</div>`] : []),
  ];
  if (lines.length === 0) return html`<span class="dim">none</span>`;
  return html`${lines.slice(0, linesShown)}${lines.length > linesShown && html`<div class="dim">and ${number(lines.length - linesShown)} more</div>`}`;
}

/** @param {User} user */
const name = (user) => html`
  <${RowLink} to=${href(userPath(user))} name=${user.name} /> ${user.root && html`<span class="badge accent">root</span>`}
  ${!user.active && html`<span class="badge warning">inactive</span>`}
  <div class="narrow">${rights(user)}</div>`;

/** @type {Column<User>[]} */
const columns = [
  ['User', name, 'name'],
  ['Access', rights, 'wraps wide'],
  ['Tokens', (user) => number(user.token_count), 'num'],
  ['Created', (user) => !user.root && localTime(user.created_at).slice(0, 16), 'num dim wide'],
];

/** @param {PageProps} props */
export function UsersPage({ can }) {
  return html`
    <${Heading} title="Users">
      <a href="#/acls">ACLs</a>
      <${Button} class="primary" icon="plus" may=${can.manage_users} right=${needed.admin} onClick=${opens(NewUser)}>New user<//>
    <//>
    ${!can.read_users && html`<${MissingRight} to="see other users" right=${needed.monitor} />`}
    <${Listing} of="users" action=${listUsers} kinds=${['metadata']} columns=${columns} empty="No users to show." />`;
}
