// @ts-check
// Granting and revoking a role.
/** @import {Role, RoleGrant, RoleResult, User} from '../api/types.js' */
import { useData } from '../api/changes.js';
import { grantRole, listRoles, revokeRole } from '../api/roles.js';
import { label, sentence } from '../lib/format.js';
import { nameKinds, namesOf, nameText } from '../lib/roles.js';
import { html } from '../lib/view.js';
import { tellAccess } from '../ui/access-notes.js';
import { useTicked } from '../ui/checkboxes.js';
import { Field, useForm } from '../ui/controls.js';
import { ActionDialog } from '../ui/dialog.js';
import { Loaded } from '../ui/notice.js';
import { TopicField, useTopics } from '../ui/topic-field.js';

/** @type {Record<string, string>} */
const groupLabels = { worker: 'Queues', admin: 'Groups and queues' };

/** @type {(text: string, isTaken: boolean) => string[] | undefined} */
function listOf(text, isTaken) {
  const names = text.split(',').map((name) => name.trim());
  return isTaken && names.some(Boolean) ? names.filter(Boolean) : undefined;
}

/**
 * Returns the fields of a grant, and a function that reads them. That returns nothing while no role is chosen.
 * @type {(none: string) => [unknown, () => RoleGrant | undefined]}
 */
export function useRoleFields(none) {
  const [values, bind] = useForm({ role: '', topic: '', groups: '', ids: '' });
  /** @type {{data?: {roles: Role[]}, stale: boolean}} */
  const known = useData(listRoles, []);
  const role = known.data?.roles.find(({ name }) => name === values.role);
  const topic = values.topic.trim();
  const topics = useTopics(role && topic);
  const read = () => {
    if (!role) return undefined;
    // The server takes no name for all topics, which nobody should get by leaving a field empty.
    if (!topic) throw new Error('Name a topic such as shop.orders, a prefix such as shop.*, or * for all.');
    const [groups, ids] = [listOf(values.groups, role.takes_groups), listOf(values.ids, role.takes_transactional_ids)];
    return { role: role.name, topics: [topic], groups, transactional_ids: ids };
  };
  const names = (/** @type {Role} */ { name, description, takes_groups, takes_transactional_ids }) => html`
    <p>${sentence(description)}.</p>
    <${TopicField} label="Topic" placeholder="shop.orders, shop.* or * for all" topics=${topics} ...${bind('topic')} />
    ${takes_groups && html`<${Field} label=${groupLabels[name] ?? 'Groups'} placeholder="billing, reports-*" ...${bind('groups')} />`}
    ${takes_transactional_ids && html`<${Field} label="Transactional ids" placeholder="only for transactions" ...${bind('ids')} />`}
    <p class="dim">A name need not exist yet. With * at its end it is a prefix.</p>`;
  const options = [['', none], ...(known.data?.roles ?? []).map(({ name }) => [name, name])];
  const fields = html`
    <${Field} label="Role" options=${options} ...${bind('role')} />
    <${Loaded} result=${known}>${() => role && names(role)}<//>`;
  return [fields, read];
}

/** @type {(user: {name: string}, outcome: string, result: RoleResult) => void} */
const tellResult = (user, outcome, { changed, notes }) => tellAccess(user, changed ? outcome : 'Nothing is changed.', notes);

/** @param {{user: User}} props */
export function GrantRole({ user }) {
  const [fields, read] = useRoleFields('Choose one');
  const build = () => {
    const grant = read();
    if (!grant) throw new Error('Choose a role.');
    return grantRole(user, grant);
  };
  const done = (/** @type {RoleResult} */ result) => tellResult(user, 'The role is granted.', result);
  return html`<${ActionDialog} title="Grant a role to ${label(user.name)}" verb="Grant" build=${build} done=${done}>${fields}<//>`;
}

/** @param {{user: User, grant: RoleGrant}} props */
export function RevokeRole({ user, grant }) {
  const { role } = grant;
  const [ticked, boxes] = useTicked('Names', namesOf(grant));
  const build = () => {
    if (ticked.length === 0) throw new Error('Tick what the user is to lose.');
    const chosen = nameKinds.map((kind) => [kind, grant[kind]?.filter((name) => ticked.includes(nameText(role, kind, name)))]);
    return revokeRole(user, { role, ...Object.fromEntries(chosen.filter(([, names]) => names?.length)) });
  };
  const done = (/** @type {RoleResult} */ result) => tellResult(user, 'The role is revoked.', result);
  return html`
    <${ActionDialog} title="Revoke a role of ${label(user.name)}" verb="Revoke" ready=${ticked.length > 0} build=${build} done=${done}>
      <p>The user loses the role <strong>${role}</strong> for:</p>
      ${boxes}
    <//>`;
}
