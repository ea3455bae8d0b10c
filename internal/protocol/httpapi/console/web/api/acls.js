// @ts-check
// The actions on ACLs, in the form of actions.js.
/** @import {ACL, Action} from './types.js' */
import { galgo } from '../lib/shell.js';

/** @type {Action} */
export const listACLs = { path: ['acls'], command: galgo('acl list') };

/** The kinds of resources, with the operations that requests need on each. @type {Record<string, string[]>} */
export const operations = {
  topic: ['Read', 'Write', 'Create', 'Delete', 'Alter', 'Describe', 'DescribeConfigs', 'AlterConfigs', 'All'],
  group: ['Read', 'Delete', 'Describe', 'DescribeConfigs', 'AlterConfigs', 'All'],
  transactional_id: ['Write', 'Describe', 'All'],
  subject: ['Read', 'Write', 'Delete', 'AlterConfigs', 'All'],
  cluster: ['Describe', 'Create', 'Alter', 'DescribeConfigs', 'AlterConfigs', 'IdempotentWrite', 'All'],
};

/** @type {(verb: string, acl: ACL) => string | undefined} */
function command(verb, { principal, operation, resource, name, prefixed, deny, host }) {
  if (!operations[resource] || !principal.startsWith('User:')) return undefined;
  const on = { [resource.replace('_', '-')]: resource === 'cluster' || name };
  return galgo(`acl ${verb}`, [principal, operation], { ...on, prefix: prefixed, deny, host });
}

/** @type {(acl: ACL) => Action} */
export const addACL = (acl) => ({ method: 'POST', path: ['acls'], body: { acls: [acl] }, command: command('add', acl) });

/** @type {(acl: ACL) => Action} */
export const removeACL = (acl) => ({ method: 'POST', path: ['acls', 'remove'], body: { acls: [acl] }, command: command('remove', acl) });
