// @ts-check
// How pages write roles: those that a user has, and the one that a control needs.
/** @import {RoleGrant} from '../api/types.js' */

/** Each is the least role that allows something, as the end of the sentence "This needs …". */
export const needed = {
  monitor: 'the role monitor',
  viewer: 'the role viewer on this topic',
  auditor: 'the role viewer on all topics',
  producer: 'the role producer on this topic',
  creator: 'the role producer or admin on the new topic',
  registrar: 'the role producer on the topic of the subject',
  consumer: 'the role consumer on this topic, with the name of the group',
  topicAdmin: 'the role admin on this topic',
  groupAdmin: 'the role admin on this topic, with this group',
  queueAdmin: 'the role admin on this topic, with this queue',
  subjectAdmin: 'the role admin on the topic of the subject',
  streamAdmin: 'the role admin on all topics of this stream',
  admin: 'the role admin on all topics',
};

/** The members of a grant that have names. */
export const nameKinds = /** @type {const} */ (['topics', 'groups', 'transactional_ids']);

/** @type {(role: string, kind: typeof nameKinds[number]) => string} */
export function nounOf(role, kind) {
  if (kind !== 'groups') return kind === 'topics' ? 'topic' : 'transactional id';
  return { worker: 'queue', admin: 'group or queue' }[role] ?? 'group';
}

/** @type {(role: string, kind: typeof nameKinds[number], name: string) => string} */
export const nameText = (role, kind, name) => (name === '*' ? `every ${nounOf(role, kind)}` : `${nounOf(role, kind)} ${name}`);

/** Returns words such as ["topic shop.orders", "group billing"]. @param {RoleGrant} grant */
export const namesOf = (grant) => nameKinds.flatMap((kind) => (grant[kind] ?? []).map((name) => nameText(grant.role, kind, name)));
