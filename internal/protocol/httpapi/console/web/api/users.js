// @ts-check
// The actions on users, their permissions and their tokens, in the form of actions.js.
/** @import {Action, Target, User} from './types.js' */
import { galgo } from '../lib/shell.js';

/** @type {(user: User, ...below: string[]) => string[]} */
const pathOf = (user, ...below) => ['users', user.name, ...below];

/**
 * Keeps passwords out of the commands that are shown. galgo asks for them.
 * @type {(action: Action, passwords: Record<string, string | undefined>) => Action}
 */
function withPasswords(action, passwords) {
  const placeholders = Object.entries(passwords).map(([name, value]) => [name, value === undefined ? undefined : name.toUpperCase()]);
  return { ...action, body: { ...action.body, ...passwords }, shownBody: { ...action.body, ...Object.fromEntries(placeholders) } };
}

/** @type {Action} */
export const listUsers = { path: ['users'], command: galgo('user list') };

/** @type {(user: User) => Action} */
export const getUser = (user) => ({ path: pathOf(user), command: galgo('user get', [user]) });

/** @type {(name: string, password: string) => Action} */
export const createUser = (name, password) =>
  withPasswords(
    { method: 'POST', path: ['users'], body: { name }, command: galgo('user create', [name], { 'no-password': !password }) },
    { password: password || undefined },
  );

/** @type {(user: User, name: string) => Action} */
export const renameUser = (user, name) => ({ method: 'PATCH', path: pathOf(user), body: { name }, command: galgo('user name', [user, name]) });

/** @type {(user: User, active: boolean) => Action} */
export function setActive(user, active) {
  return { method: 'PATCH', path: pathOf(user), body: { active }, command: galgo('user status', [user, active ? 'active' : 'inactive']) };
}

/** @type {(user: User) => Action} */
export const deleteUser = (user) => ({ method: 'DELETE', path: pathOf(user), command: galgo('user delete', [user]) });

/**
 * Without the current password it is a reset.
 * @type {(user: User, password: string, current?: string) => Action}
 */
export function setPassword(user, password, current) {
  const command = galgo(current === undefined ? 'user reset-password' : 'user password', [user]);
  return withPasswords({ method: 'PUT', path: pathOf(user, 'password'), command }, { password, current_password: current });
}

/** @type {(user: User, target: Target, rights: string[]) => string | undefined} */
function revokeCommand(user, target, rights) {
  const parts = [
    { name: target.stream, id: target.stream_id },
    { name: target.topic, id: target.topic_id },
  ].filter(({ name, id }) => name !== undefined || id !== undefined);
  if (parts.some(({ name }) => name === undefined)) return undefined;
  if (parts.length === 1) parts[0].name += '.*'; // A topic may have the name of the stream.
  return galgo('user revoke', [user, rights.join(), ...parts]);
}

/** @type {(user: User, target: Target, rights: string[]) => Action} */
export const removeRights = (user, target, rights) => ({
  method: 'PATCH',
  path: pathOf(user, 'grants'),
  body: { revoke: [{ ...target, rights }] },
  command: revokeCommand(user, target, rights),
});

/** @type {(user: User) => Action} */
export const listTokens = (user) => ({ path: pathOf(user, 'tokens'), command: galgo('token list', [], { user }) });

/** @type {(user: User, name: string, expiry: string) => Action} */
export function createToken(user, name, expiry) {
  const command = galgo('token create', expiry ? [name, expiry] : [name], { user });
  return { method: 'POST', path: pathOf(user, 'tokens'), body: { name, expires_in: expiry || undefined }, command };
}

/** @type {(user: User, name: string) => Action} */
export const deleteToken = (user, name) => ({
  method: 'DELETE',
  path: pathOf(user, 'tokens', name),
  command: galgo('token delete', [name], { user }),
});
