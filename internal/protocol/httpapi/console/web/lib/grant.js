// @ts-check
// How pages write what a permission is granted on, and what an ACL is about.
/** @import {ACL, Target} from '../api/types.js' */
import { joinName } from './topic.js';

/** @param {Target} target It comes from the server, so it has ids. */
export const scopeOf = ({ stream_id, topic_id }) => (stream_id === undefined ? 'server' : topic_id === undefined ? 'stream' : 'topic');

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

/** @param {ACL} acl */
export function aclText({ operation, resource, prefixed, name, host }) {
  const on = resource === 'cluster' ? 'the cluster' : `${resource.replace('_', ' ')}${prefixed ? ' prefix' : ''} ${name}`;
  return `${operation} on ${on}${host ? ` from ${host}` : ''}`;
}
