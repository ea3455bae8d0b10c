// @ts-check
// One user, with its roles, permissions and tokens.
/** @import {Column, Grant, PageProps, RoleGrant, Token, User} from '../api/types.js' */
import { useData } from '../api/changes.js';
import { getUser, listTokens } from '../api/users.js';
import { RemovePermissions } from '../dialogs/permissions.js';
import { GrantRole, RevokeRole } from '../dialogs/role.js';
import { DeleteToken, NewToken } from '../dialogs/token.js';
import { DeleteUser, RenameUser, SetPassword, SwitchUser } from '../dialogs/user.js';
import { label, localTime, size } from '../lib/format.js';
import { targetText } from '../lib/grant.js';
import { namesOf, needed } from '../lib/roles.js';
import { html } from '../lib/view.js';
import { AccessNotes } from '../ui/access-notes.js';
import { Button } from '../ui/controls.js';
import { opens, ShowCommand } from '../ui/dialog.js';
import { Card, Heading } from '../ui/layout.js';
import { Loaded, MissingRight, Notice } from '../ui/notice.js';
import { Table } from '../ui/table.js';

/**
 * What is missing for a token or a password of a user. Either would give all permissions of that user.
 * @param {User} user
 */
function lacking(user) {
  const grant = user.can.manage ? user.grants.find((one) => one.caller_lacks?.length) : undefined;
  return grant ? `${needed.admin}, because this user has ${grant.caller_lacks?.[0]} on ${label(targetText(grant))}` : needed.admin;
}

/** @param {{user: User}} props */
function Roles({ user }) {
  if (user.root) return html`<${Card} title="Roles"><p class="empty">The root user may do everything, and needs no role.</p><//>`;
  const may = { may: user.can.manage, right: needed.admin };
  const revoke = (/** @type {RoleGrant} */ grant) => html`
    <${Button} class="quiet" name="Revoke the role ${grant.role}" ...${may} onClick=${opens(RevokeRole, { user, grant })}>Revoke…<//>`;
  /** @type {Column<RoleGrant>[]} */
  const columns = [
    ['Role', (grant) => grant.role],
    ['For', (grant) => namesOf(grant).map((name) => html`<div>${label(name)}</div>`), 'wraps'],
    [html`<span class="unseen">Actions</span>`, revoke, 'num'],
  ];
  const grant = html`<${Button} icon="plus" ...${may} onClick=${opens(GrantRole, { user })}>Grant…<//>`;
  const empty = user.acls || user.grants.length > 0 ? 'None.' : 'None. The user can sign in, and sees no stream or topic.';
  return html`<${Card} title="Roles" tools=${grant}><${Table} columns=${columns} rows=${user.roles ?? []} empty=${empty} /><//>`;
}

/** @param {{user: User}} props */
function Permissions({ user }) {
  if (user.root || user.grants.length === 0) return undefined;
  const remove = (/** @type {Grant} */ grant) => html`
    <${Button} class="quiet" name="Remove those on ${label(targetText(grant))}" may=${user.can.manage} right=${needed.admin}
      onClick=${opens(RemovePermissions, { user, grant })}>Remove…<//>`;
  /** @type {Column<Grant>[]} */
  const columns = [
    ['On', (grant) => html`${label(targetText(grant))}<div class="narrow dim">${grant.rights.join(', ')}</div>`, 'wraps'],
    ['Permissions', (grant) => grant.rights.join(', '), 'wraps wide'],
    [html`<span class="unseen">Actions</span>`, remove, 'num'],
  ];
  return html`<${Card} title="Iggy's permissions"><${Table} columns=${columns} rows=${user.grants} /><//>`;
}

/**
 * The quotas of the user, its ACLs that belong to no role, and those of all users.
 * @param {{user: User}} props
 */
function Principal({ user }) {
  const quota = (/** @type {string} */ verb, /** @type {number | undefined} */ rate) =>
    rate ? [`${verb} at most ${size(rate)} a second at each node`] : [];
  const rows = [...quota('Send', user.producer_byte_rate), ...quota('Read', user.consumer_byte_rate), ...(user.other_acls ?? [])];
  /** @type {Column<string>[]} */
  const columns = [['For this user or for all', label, 'wraps']];
  return (
    rows.length > 0 &&
    html`<${Card} title="Other ACLs and quotas" tools=${html`<a href="#/acls">All ACLs</a>`}><${Table} columns=${columns} rows=${rows} /><//>`
  );
}

/** @param {{user: User}} props */
function Tokens({ user }) {
  const action = listTokens(user);
  const remove = (/** @type {Token} */ token) => html`
    <${Button} class="quiet" name="Delete the token ${label(token.name)}" onClick=${opens(DeleteToken, { user, token })}>Delete…<//>`;
  /** @type {Column<Token>[]} */
  const columns = [
    [
      'Token',
      (token) => html`${label(token.name)}${token.ends_with && html`<div class="narrow dim">ends with ${label(token.ends_with)}</div>`}`,
      'wraps short',
    ],
    ['Expires', (token) => (token.expires_at ? localTime(token.expires_at).slice(0, 16) : 'never')],
    ['Ends with', (token) => (token.ends_with ? label(token.ends_with) : ''), 'wraps wide'],
    [html`<span class="unseen">Actions</span>`, remove, 'num'],
  ];
  const table = (/** @type {{tokens: Token[]}} */ { tokens }) =>
    html`<${Table} columns=${columns} rows=${tokens} empty="None. A program signs in with a token instead of a password." />`;
  const tools = html`
    <${ShowCommand} action=${action} />
    <${Button} icon="plus" may=${user.can.create_token} right=${lacking(user)} onClick=${opens(NewToken, { user })}>New token<//>`;
  return html`<${Card} title="Access tokens" tools=${tools}><${Loaded} result=${useData(action, ['metadata'])}>${table}<//><//>`;
}

/** @param {{user: User, own: boolean}} props */
function Actions({ user, own }) {
  /** @type {(text: string, dialog: unknown, may: boolean, classes?: string) => unknown} */
  const button = (text, dialog, may, classes) =>
    html`<${Button} class=${classes} may=${may} right=${lacking(user)} onClick=${opens(dialog, { user, own })}>${text}…<//>`;
  const password = own ? button('Change password', SetPassword, true) : button('Reset password', SetPassword, user.can.reset_password);
  if (user.root) return own && password; // No permission lets anybody else change root.
  return [
    button('Delete', DeleteUser, user.can.manage, 'critical toned'),
    button(user.active ? 'Deactivate' : 'Activate', SwitchUser, user.can.manage),
    button('Rename', RenameUser, user.can.manage),
    password,
  ];
}

/** @param {PageProps} props */
export function UserPage({ me, path }) {
  const page = (/** @type {User} */ user) => html`
    <${Heading} title=${user.name} above=${[['Users', '#/users']]} note=${[`id ${user.id}`, user.root ? 'root' : `created ${localTime(user.created_at).slice(0, 16)}`]}>
      <${ShowCommand} action=${getUser(user)} />
      <${Actions} user=${user} own=${user.id === me.id} />
    <//>
    ${!user.active && html`<${Notice} tone="warning" title="This user is inactive">It cannot sign in, with its password or with a token.<//>`}
    <${AccessNotes} user=${user} />
    <div class="halves">
      <${Roles} user=${user} />
      ${user.can.tokens ? html`<${Tokens} user=${user} />` : !user.root && html`<${MissingRight} to="see the tokens of this user" right=${needed.admin} />`}
      <${Permissions} user=${user} />
      <${Principal} user=${user} />
    </div>`;
  return html`<${Loaded} result=${useData({ path }, ['metadata'])}>${page}<//>`;
}
