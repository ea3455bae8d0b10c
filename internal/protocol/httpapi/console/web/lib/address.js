// The address of the page, behind the #. It holds all that decides what a page shows.
import { store } from './store.js';

function decode(part) {
  try {
    return decodeURIComponent(part);
  } catch {
    return part; // typed by hand, with a bare %
  }
}

// Tickets and chats end a link at these characters.
const encode = (part) => encodeURIComponent(part).replace(/[!'()*]|\.$/g, (sign) => `%${sign.charCodeAt(0).toString(16)}`);

function read() {
  const [, path, query] = /^#?([^?]*)(.*)$/s.exec(location.hash);
  return { path: path.split('/').filter(Boolean).map(decode), query: Object.fromEntries(new URLSearchParams(query)) };
}

export const address = store(read());
addEventListener('hashchange', () => address.set(read()));

/** A parameter whose value is an array is repeated. */
export function queryString(query = {}) {
  const pairs = Object.entries(query).flatMap(([key, value]) => [value].flat().map((one) => [key, one]));
  const given = pairs.filter(([, value]) => value !== undefined && value !== '');
  return given.map(([key, value], i) => `${i ? '&' : '?'}${encode(key)}=${encode(value)}`).join('');
}

export const href = (path, query) => `#/${path.map(encode).join('/')}${queryString(query)}`;

/** This page, with some parameters changed. */
export const here = (changes) => href(address.value.path, { ...address.value.query, ...changes });

export const absolute = (target) => new URL(target, location.href).href;

export function go(target, { replace = false } = {}) {
  history[replace ? 'replaceState' : 'pushState'](null, '', target);
  address.set(read());
}

// Streams, topics, users and queues have the same path in the console and below /v1.
export const streamPath = (stream) => ['streams', stream.name];
export const topicPath = (topic) => ['streams', topic.stream, 'topics', topic.name];
export const userPath = (user) => ['users', user.name];
export const queuePath = (queue) => ['topics', queue.topic, 'queues', queue.name];
export const groupPath = (group) => ['groups', group.name];

export const streamOf = (thing) => ({ name: thing.stream, id: thing.stream_id });
export const topicOf = (group) => ({ stream: group.stream, stream_id: group.stream_id, name: group.topic, id: group.topic_id });
/** A group in one of its topics, as the routes below a topic have it. */
export const partOf = (group, topic) => ({ ...topic, name: group.name });
export const placeOf = (message) => `${message.partition}-${message.offset}`;
