// @ts-check
// How pages write a topic and its retention.
/** @import {Retention, TopicName, TopicState} from '../api/types.js' */

/**
 * The full name, unless that has escapes which hide the names that people gave.
 * @param {TopicName} topic
 */
export const topicTitle = ({ stream, name, full_name }) =>
  full_name === name || full_name === `${stream}.${name}` ? full_name : `${stream} / ${name}`;

/**
 * Splits a full name as people type it, by the rule of the package topicname.
 * @param {string} full
 */
export function splitName(full) {
  const [, stream = 'kafka', name] = /^([^.]+)\.(.+)$/s.exec(full) ?? [];
  return { stream, name: stream === 'kafka' ? full : name };
}

/**
 * The inverse of splitName, or both names if no full name without escapes leads to the topic.
 * @type {(stream: string, name: string) => string}
 */
export function joinName(stream, name) {
  const full = stream === 'kafka' ? name : `${stream}.${name}`;
  return splitName(full).stream === stream ? full : `${stream} / ${name}`;
}

/** @param {Retention} [retention] is absent for a user who may not see the topic's settings */
export function retentionText(retention) {
  if (!retention) return 'hidden';
  const { message_expiry, max_topic_size, compaction, keeps_unread } = retention;
  const limits = [message_expiry.replace(/^(\d+)(\D+)$/, '$1 $2').replace(/ m$/, ' min'), max_topic_size].filter((limit) => limit !== 'unlimited');
  return [limits.join(' or '), keeps_unread && 'keeps unread', compaction && 'compacted'].filter(Boolean).join(', ') || 'unlimited';
}

/** @param {TopicState} topic */
export const topicMarks = ({ mirror, protected: isProtected, restoring, retention_paused }) =>
  [mirror && 'read-only', isProtected && 'protected', restoring ? 'restoring' : retention_paused && 'retention paused'].filter(Boolean);

/**
 * Tells the name of a Kafka config from that of an option.
 * @param {string} name
 */
export const isConfig = (name) => name.includes('.') || name === 'preallocate';

/**
 * Returns an age as it was typed. A number alone would be taken for milliseconds.
 * @param {string} age
 */
export function withUnit(age) {
  if (/^[\d.,]+$/.test(age)) throw new Error(`The age ${age} needs a unit, as in "${age} days" or "${age} hours".`);
  return age;
}

export const keepUnreadHint = 'Age and size wait for all groups and queues, so the topic can outgrow them.';

export const liftProtection = "If its messages are meant to go, first turn off Protected in the topic's settings";

/**
 * Rewords the refusal of a protected topic, whose advice is for the commands.
 * @param {{message: string, next?: string}} error
 */
export const rewordProtection = (error) =>
  `${error.message} ${error.next}`.includes('protected=false') ? { message: error.message.split(';')[0], next: liftProtection } : error;
