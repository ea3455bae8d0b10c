// @ts-check
// The actions on roles, in the form of actions.js.
/** @import {Action, RoleGrant} from './types.js' */
import { galgo } from '../lib/shell.js';

/** @type {Action} */
export const listRoles = { path: ['roles'] };

/**
 * A command takes one topic. The other names come with the last one, because they stay while another topic may need them.
 * @type {(verb: string, user: {name: string}, grant: RoleGrant) => string}
 */
function command(verb, user, { role, topics = [], groups, transactional_ids }) {
  const flags = { [role === 'worker' ? 'queue' : 'group']: groups, 'transactional-id': transactional_ids };
  const earlier = topics.slice(0, -1).map((topic) => galgo(`user ${verb}`, [user, role, topic]));
  return [...earlier, galgo(`user ${verb}`, [user, role, ...topics.slice(-1)], flags)].join(' &&\n  ');
}

/** @type {(user: {name: string}, grant: RoleGrant) => Action} */
export const grantRole = (user, grant) => ({
  method: 'POST',
  path: ['users', user.name, 'roles'],
  body: grant,
  command: command('grant', user, grant),
});

/** @type {(user: {name: string}, grant: RoleGrant) => Action} */
export const revokeRole = (user, grant) => ({
  method: 'POST',
  path: ['users', user.name, 'roles', 'revoke'],
  body: grant,
  command: command('revoke', user, grant),
});
