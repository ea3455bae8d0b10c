// @ts-check
// Creating and changing a user.
/** @import {RoleResult, User} from '../api/types.js' */
import { grantRole } from '../api/roles.js';
import { createUser, deleteUser, renameUser, setActive, setPassword } from '../api/users.js';
import { go, href, userPath } from '../lib/address.js';
import { count, label } from '../lib/format.js';
import { html, useState } from '../lib/view.js';
import { tellAccess } from '../ui/access-notes.js';
import { Field, useForm } from '../ui/controls.js';
import { ActionDialog } from '../ui/dialog.js';
import { Notice, tell } from '../ui/notice.js';
import { useRoleFields } from './role.js';

/** @param {{name: string, bind: (name: string) => object, required?: boolean}} props */
const NewPassword = ({ name, bind, required = true }) => html`
  <div class="row">
    <${Field} label=${name} type="password" autocomplete="new-password" required=${required} ...${bind('password')} />
    <${Field} label="${name} again" type="password" autocomplete="new-password" required=${required} ...${bind('again')} />
  </div>`;

/** @param {{password: string, again: string}} values */
function checkRepeated({ password, again }) {
  if (password !== again) throw new Error('The two passwords differ.');
}

export function NewUser() {
  const [values, bind] = useForm({ name: '', password: '', again: '' });
  const [roleFields, readGrant] = useRoleFields('None yet');
  const [exists, setExists] = useState(false); // If only the role is refused, the next try must not create the user again.
  const user = { name: values.name.trim() };
  const build = () => {
    checkRepeated(values);
    const [creation, grant] = [createUser(user.name, values.password), readGrant()];
    if (exists && !grant) throw new Error('The user is created. Choose a role for it, or cancel.');
    if (!grant) return creation;
    const granting = grantRole(user, grant);
    return exists ? granting : { ...creation, sequel: granting, effect: 'the user is created', onEffect: () => setExists(true) };
  };
  const done = (/** @type {RoleResult} */ { notes }) => {
    go(href(userPath(user)));
    tellAccess(user, `The user ${label(user.name)} is created.`, notes);
  };
  const password = html`
    <${NewPassword} name="Password" bind=${bind} required=${false} />
    <p class="dim">Leave both empty for a user that signs in only with tokens or certificates.</p>`;
  return html`
    <${ActionDialog} title="New user" verb=${exists ? 'Grant' : 'Create'} build=${build} done=${done}>
      <${Field} label="Name" required disabled=${exists} ...${bind('name')} />
      ${!exists && password}
      ${roleFields}
    <//>`;
}

/** @param {{user: User, own: boolean}} props own says that the user is signed in here. */
export function SetPassword({ user, own }) {
  const [values, bind] = useForm({ current: '', password: '', again: '' });
  const build = () => {
    checkRepeated(values);
    return setPassword(user, values.password, own ? values.current : undefined);
  };
  const title = own ? 'Change your password' : `Reset the password of ${label(user.name)}`;
  const done = () => tell(`The password of ${label(user.name)} is changed.`);
  return html`
    <${ActionDialog} title=${title} verb=${own ? 'Change' : 'Reset'} build=${build} done=${done}>
      ${own && html`<${Field} label="Current password" type="password" autocomplete="current-password" required ...${bind('current')} />`}
      <${NewPassword} name="New password" bind=${bind} />
      <p class="dim">${own ? 'Access tokens stay valid.' : 'The logins of the user end, and so do the access tokens that it has made.'}</p>
    <//>`;
}

/** @param {{user: User}} props */
export function RenameUser({ user }) {
  const [values, bind] = useForm({ name: user.name });
  const name = values.name.trim();
  const done = () => go(href(userPath({ name })), { replace: true });
  return html`
    <${ActionDialog} title="Rename ${label(user.name)}" verb="Rename" ready=${name !== user.name} build=${() => renameUser(user, name)} done=${done}>
      <${Field} label="Name" required ...${bind('name')} />
      <p class="dim">Clients that sign in with the name need the new one. Roles, permissions and tokens stay.</p>
    <//>`;
}

/** @param {{user: User}} props */
export function SwitchUser({ user }) {
  const verb = user.active ? 'Deactivate' : 'Activate';
  const done = () => tell(`The user ${label(user.name)} is ${user.active ? 'inactive' : 'active'}.`);
  return html`
    <${ActionDialog} title="${verb} ${label(user.name)}" verb=${verb} build=${() => setActive(user, !user.active)} done=${done}>
      <p>An inactive user cannot sign in, with its password or with a token. It keeps its roles, permissions and tokens.</p>
    <//>`;
}

/** @param {{user: User}} props */
export function DeleteUser({ user }) {
  const done = () => {
    go(href(['users']), { replace: true });
    tell(`The user ${label(user.name)} is deleted.`);
  };
  return html`
    <${ActionDialog} title="Delete ${label(user.name)}" verb="Delete user" confirm=${user.name} build=${() => deleteUser(user)} done=${done}>
      <${Notice} tone="critical" title="This cannot be undone">You lose its roles, its permissions and ${count(user.token_count, 'token')}. Its logins end.<//>
    <//>`;
}
