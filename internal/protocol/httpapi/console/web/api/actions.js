// What the console does, each as the request that it sends and the command of galgo that does the same, if there is one.
import { partOf, streamOf, streamPath, topicOf, topicPath } from '../lib/address.js';
import { fromText, toBase64 } from '../lib/payload.js';
import { galgo, quote } from '../lib/shell.js';
import { isConfig, splitName } from '../lib/topic.js';

const assignments = (options) => Object.entries(options).map(([key, value]) => `${key}=${value}`);
const topicArgs = (topic) => [streamOf(topic), topic];
const groupArgs = (group) => [...topicArgs(topicOf(group)), group];
const partPath = (group) => [...topicPath(topicOf(group)), 'groups', group.name];
const post = (path, body, command) => ({ method: 'POST', path, body, command });

const kinds = {
  stream: { path: streamPath, args: (stream) => [stream] },
  topic: { path: topicPath, args: topicArgs },
  group: { path: partPath, args: groupArgs },
};

export const overview = { path: ['overview'], command: galgo('cluster status') };
export const settings = { path: ['config'] };
export const listClients = { path: ['clients'], command: galgo('client list', [], { 'all-nodes': true }) };
/** @param {Record<string, string | undefined>} query */
export function listAudit(query) {
  const { target_user, ...flags } = query;
  return { path: ['audit'], query, command: galgo('audit', [], { ...flags, 'target-user': target_user }) };
}
export const stepDown = (node) => post(['cluster', 'step-down'], { node }, galgo('cluster step-down', [node]));

export const get = (kind, thing) => ({ path: kinds[kind].path(thing), command: galgo(`${kind} get`, kinds[kind].args(thing)) });
export const remove = (kind, thing) => ({
  method: 'DELETE',
  path: kinds[kind].path(thing),
  command: galgo(`${kind} delete`, kinds[kind].args(thing)),
});
export const purge = (kind, thing) => post([...kinds[kind].path(thing), 'purge'], undefined, galgo(`${kind} purge`, kinds[kind].args(thing)));

export const listStreams = { path: ['streams'], command: galgo('stream list') };
export const listTopics = (stream) => ({ path: ['topics'], query: { stream: stream?.name }, command: galgo('topic list', stream ? [stream] : []) });

export function listGroups(topic, sort) {
  if (!topic) return { path: ['consumer-groups'], query: { sort }, command: galgo('group list') };
  return { path: ['groups'], query: { stream: topic.stream, topic: topic.name, sort }, command: galgo('group lag', topicArgs(topic)) };
}

// A whole group has no id that could stand for a name which no argument can hold.
const groupCommand = (command, group, flags) => (group.name.includes('\0') ? undefined : galgo(command, [group], flags));

export const wholeGroup = (group) => ({ path: ['consumer-groups', group.name], command: groupCommand('group get', group) });

export const createStream = (name) => post(['streams'], { name }, galgo('stream create', [name]));
export const createGroup = (topic, name) => post([...topicPath(topic), 'groups'], { name }, galgo('group create', [...topicArgs(topic), name]));

/** Without a stream, name is a full name, and the action has a prerequisite for the case that its stream is missing. */
export function createTopic(stream, { name, partitions, expiry, size, keepUnread, compaction, hash }) {
  const limits = expiry ? { 'retention.ms': expiry, 'cleanup.policy': compaction && 'compact,delete' } : { compaction };
  const policy = { ...limits, 'keep.unread': keepUnread && 'true' };
  const given = (all) => Object.fromEntries(Object.entries(all).filter(([, value]) => value));
  const options = given({ ...policy, max_topic_size: size, key_hash: hash });
  const flags = { 'max-topic-size': size, 'key-hash': hash, set: assignments(given(policy)) };
  const command = stream ? galgo('topic create', [stream, name, partitions], flags) : galgo('topic create', [name], { partitions, ...flags });
  const place = stream ? { stream: stream.name, name } : splitName(name);
  const action = post(['streams', place.stream, 'topics'], { name: place.name, partition_count: partitions, options }, command);
  return stream ? action : { ...action, prerequisite: createStream(place.stream) };
}

/** An action that may delete messages has a forecast: the request that says how many. */
const withForecast = (action) => ({ ...action, forecast: { ...action, body: { ...action.body, dry_run: true } } });

/** The value default removes a config. */
export function changeTopic(topic, options) {
  const isDeleted = ([name, value]) => isConfig(name) && value === 'default';
  const all = Object.entries(options);
  const flags = {
    set: assignments(Object.fromEntries(all.filter((one) => !isDeleted(one)))),
    'delete-config': all.filter(isDeleted).map(([name]) => name),
  };
  return withForecast(post([...topicPath(topic), 'options'], { options }, galgo('topic update', topicArgs(topic), flags)));
}

export const addPartitions = (topic, count) =>
  withForecast(post([...topicPath(topic), 'partitions'], { count }, galgo('partition create', [...topicArgs(topic), count])));

/** Moves a group in all its topics, or in one of them. */
export function seek(group, topic, body) {
  const flags = {
    first: body.to === 'start',
    end: body.to === 'end',
    offset: body.offset,
    timestamp: body.time,
    clock: body.clock,
    partition: body.partitions,
  };
  if (!topic) return post([...wholeGroup(group).path, 'seek'], body, groupCommand('group seek', group, { ...flags, 'all-topics': true }));
  const part = partOf(group, topic);
  return post([...partPath(part), 'seek'], body, galgo('group seek', groupArgs(part), flags));
}

export function getMessage(topic, partition, offset) {
  const command = consume(topic, { partition }, { from: `offset:${offset}`, to: 'end', count: 1, output: 'json' });
  return { path: [...topicPath(topic), 'partitions', partition, 'messages', offset], command };
}

const consume = (topic, { partition, filter, contains, field, header, key }, flags) =>
  galgo('consume', [topic.full_name], { partition, ...flags, filter, grep: contains, field, header, key });

function readCommand(topic, query) {
  const { time, until, clock, offset, filter, contains, field, header, key, order, limit, format } = query;
  const onlyLast = order === 'newest' && !format && !(filter || contains || field || header || key);
  const range = order && time ? { from: 'start', to: time } : { from: time ?? offset ?? (onlyLast ? -limit : 'start'), to: until ?? 'end' };
  return consume(topic, query, { ...range, clock, output: format && 'json' });
}

/** A read of the newest messages begins at the end time. */
function withTimes({ until, clock, ...query }) {
  if (until) query[query.order === 'newest' ? 'time' : 'until'] = until;
  return { ...query, clock: (query.time || until) && clock };
}

export function read(topic, search) {
  const query = withTimes(search);
  return { path: [...topicPath(topic), 'messages'], query, command: readCommand(topic, query) };
}

export function follow(topic, { partition, filter, contains, field, header, key }) {
  const query = { partition, filter, contains, field, header, key };
  return { path: [...topicPath(topic), 'events'], query, accept: 'text/event-stream', command: consume(topic, query, { from: 'end' }) };
}

const fitsFlag = ({ key, key_type = 'string', type, value, verbatim }) =>
  key && value && !verbatim && key_type === 'string' && !/raw|128/.test(type) && !key.includes(':') && !(key + value).includes('\0');

/** Returns the values of --headers, or nothing if flags cannot hold the headers or the key. */
export function headerFlags(message) {
  const { key, key_base64, headers = [], headers_base64 } = message;
  if (headers_base64 || !headers.every(fitsFlag) || key_base64 !== undefined || key === null) return undefined;
  return headers.map((h) => `${h.key}:${h.type}:${h.value}`);
}

function sendCommand(topic, message, raw) {
  const { text, base64, tombstone, key, partition } = message;
  const flags = { key, partition, headers: headerFlags(message), raw };
  if (!flags.headers) return undefined;
  if (tombstone) return galgo('produce', [topic.full_name], { ...flags, tombstone, force: !topic.retention.compaction });
  if (text !== undefined && text !== '-' && !text.includes('\0')) return galgo('produce', [topic.full_name, text], flags);
  const command = galgo('produce', [topic.full_name], { ...flags, format: 'whole' });
  return `echo ${quote(base64 ?? toBase64(fromText(text)))} | base64 -d | ${command}`;
}

export const sendMessage = (topic, message, raw) =>
  post([...topicPath(topic), 'messages'], { messages: [message] }, sendCommand(topic, message, raw));

export const withQuery = (action, query) => ({ ...action, query: { ...action.query, ...query } });
