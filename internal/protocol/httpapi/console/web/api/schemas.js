// @ts-check
// The requests of the schema registry, and sends by a schema, in the form of actions.js.
/** @import {Action, TopicName, TopicRow} from './types.js' */
import { topicPath } from '../lib/address.js';
import { galgo, quote } from '../lib/shell.js';
import { headerFlags } from './actions.js';

/** @typedef {{subject: string, version: number, id: number, guid: string, type: string, deleted?: boolean, created_at: string}} Version */
/** @typedef {Version & {version_count: number, compatibility: string, mode: string}} Subject */
/** @typedef {{register: boolean, configure: boolean, delete: boolean}} SubjectRights */
/** @typedef {{name: string, subject: string, version: number}} Reference */
/** @typedef {Version & {schema: string, references?: Reference[], imports?: {name: string, schema: string}[]}} Schema */
/** @typedef {{key?: Schema, value?: Schema}} TopicSchemas */
/** @typedef {{key: string, type: string, value: string}} Header */
/** @typedef {{text?: string, base64?: string, tombstone?: boolean, key?: string | null, key_base64?: string, partition?: number, headers?: Header[]}} Message */

/** @type {Action} */
export const listSubjects = { path: ['subjects'], query: { deleted: true }, command: galgo('schema list', [], { deleted: true }) };

/** @type {(subject: string, cursor?: string) => Action} */
export const listVersions = (subject, cursor) => ({ path: ['subjects', subject, 'versions'], query: { cursor, limit: 1000 } });

/** @type {(subject: string, version: string | number) => Action} */
export const getVersion = (subject, version) => ({
  path: ['subjects', subject, 'versions', version],
  command: galgo('schema show', [subject, version]),
});

/** @type {(subject: string) => Action} */
export const getConfig = (subject) => ({ path: ['subjects', subject, 'config'] });

/** @type {(subject: string, compatibility: string) => Action} */
export const setCompatibility = (subject, compatibility) => ({
  ...getConfig(subject),
  method: 'PATCH',
  body: { compatibility },
  command: galgo('schema compatibility', [subject], { set: compatibility.toLowerCase() }),
});

/** @type {(subject: string, type: string, schema: string, references: Reference[]) => Action} */
export function registerSchema(subject, type, schema, references) {
  const reference = references.map((one) => `${one.name}=${one.subject}${one.version ? `@${one.version}` : ''}`);
  const command = `printf %s ${quote(schema)} | ${galgo('schema register', [subject, '-'], { type: type.toLowerCase(), reference })}`;
  return {
    method: 'POST',
    path: ['subjects', subject, 'versions'],
    body: { type, schema, ...(references.length > 0 && { references }) },
    command: schema.includes('\0') ? undefined : command,
  };
}

/** Without a version it deletes all. @type {(subject: string, version: number | undefined, permanent: boolean) => Action} */
export const deleteSchema = (subject, version, permanent) => ({
  method: 'DELETE',
  path: ['subjects', subject, ...(version ? ['versions', version] : [])],
  query: { permanent: permanent || undefined },
  command: galgo('schema delete', version ? [subject, version] : [subject], { permanent }),
});

/** @type {(topic: TopicName) => Action} */
export const topicSchemas = (topic) => ({ path: [...topicPath(topic), 'schemas'] });

/** @type {(topic: TopicRow, message: Message, flags: Record<string, string>) => string | undefined} */
function produce(topic, message, flags) {
  const { text = '', tombstone, key, partition } = message;
  const headers = headerFlags(message);
  if (!headers || message.base64 !== undefined || text.includes('\0') || (flags.format === 'lines' && text.includes('\n'))) return undefined;
  const command = galgo('produce', [topic.full_name], {
    key,
    partition,
    headers,
    ...(tombstone ? { tombstone, force: !topic.retention.compaction } : flags),
  });
  return tombstone ? command : `printf %s ${quote(text)} | ${command}`;
}

/** @type {(topic: TopicRow, message: Message, options: {format: string, type: string, keyId?: number}) => Action} */
export function sendBySchema(topic, message, { format, type, keyId }) {
  const command = produce(topic, message, { format, 'message-type': type });
  const query = { encode: true, message_type: type || undefined, key_schema_id: keyId };
  if (format !== 'csv') return { method: 'POST', path: [...topicPath(topic), 'messages'], query, body: { messages: [message] }, command };
  if (message.key_base64 !== undefined) throw new Error('The rows of a table cannot get a binary key. Type a key, or send JSON.');
  return {
    method: 'POST',
    path: [...topicPath(topic), 'payloads'],
    query: { ...query, key: message.key, partition: message.partition },
    csv: message.text,
    command,
  };
}
