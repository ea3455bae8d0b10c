// @ts-check
// How pages write what a permission is granted on, and what an ACL is about.
/** @import {ACL, Grant, Target, User} from '../api/types.js' */
import { joinName } from './topic.js';

/** @param {Target} target It comes from the server, so it has ids. */
const scopeOf = ({ stream_id, topic_id }) => (stream_id === undefined ? 'server' : topic_id === undefined ? 'stream' : 'topic');

/** @param {Target} target */
export function targetText(target) {
  const { stream = `id ${target.stream_id}`, topic } = target;
  const texts = {
    server: 'everything',
    stream: `stream ${stream}`,
    topic: topic === undefined ? `topic id ${target.topic_id} of stream ${stream}` : `topic ${joinName(stream, topic)}`,
  };
  return texts[scopeOf(target)];
}

/**
 * Says in sentences what may still give a user the access of permissions that it loses: any on a wider target, the same on a
 * narrower one, and ACLs.
 * @type {(user: User, target: Target, lost: string[]) => string[]}
 */
export function remainingAccess({ grants, acls }, target, lost) {
  const idsOf = (/** @type {Target} */ { stream_id, topic_id }) => [stream_id, topic_id].filter((id) => id !== undefined);
  /** @type {(outer: Target, inner: Target) => boolean} */
  const contains = (outer, inner) => scopeOf(outer) !== scopeOf(inner) && idsOf(outer).every((id, i) => id === idsOf(inner)[i]);
  const overlaps = (/** @type {Grant} */ other) =>
    contains(other, target) || (contains(target, other) && other.rights.some((right) => lost.includes(right)));
  const notes = grants.filter(overlaps).map((other) => `The user still has ${other.rights.join(', ')} on ${targetText(other)}.`);
  return acls ? [...notes, 'Its roles and ACLs still apply.'] : notes;
}

/** @param {ACL} acl */
export function aclText({ operation, resource, prefixed, name, host }) {
  const on = resource === 'cluster' ? 'the cluster' : `${resource.replace('_', ' ')}${prefixed ? ' prefix' : ''} ${name}`;
  return `${operation} on ${on}${host ? ` from ${host}` : ''}`;
}
