// Numbers, sizes and times for people, and times as people type them.

const grouped = new Intl.NumberFormat('en');

export const number = (n) => grouped.format(n);
export const count = (n, noun) => `${number(n)} ${noun}${n === 1 ? '' : 's'}`;

export const perSecond = (n) => (n === undefined ? '–' : `${number(n < 10 ? Math.ceil(n * 10) / 10 : Math.round(n))} / s`);

const readable = ({ hidden, message_count = 0 }) =>
  (hidden?.readable_at_most ? 'at most ' : '') + count(hidden ? (hidden.readable_messages ?? 0) : message_count, 'message');

// The messages and bytes of a stream or a topic. A node that is catching up has only some of them.
export const contents = (thing) =>
  thing.catching_up ? ['messages that this node is still copying', 'size unknown'] : [readable(thing), size(thing.size ?? 0)];

export function size(bytes) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), units.length - 1);
  const value = bytes / 1024 ** power;
  return `${value.toFixed(power > 0 && value < 100 ? 1 : 0)} ${units[power]}`;
}

export function duration(seconds) {
  const s = Math.floor(seconds);
  if (s < 1) return '< 1 s';
  if (s < 60) return `${s} s`;
  if (s < 3600) return `${Math.floor(s / 60)} min`;
  if (s < 86400) return `${Math.floor(s / 3600)} h ${Math.floor((s % 3600) / 60)} min`;
  return `${Math.floor(s / 86400)} d ${Math.floor((s % 86400) / 3600)} h`;
}

/** Local time, as 2026-01-31 12:00:00.000. */
export function localTime(time) {
  const date = new Date(time);
  if (Number.isNaN(date.getTime())) return String(time);
  return new Date(date - date.getTimezoneOffset() * 60_000).toISOString().slice(0, -1).replace('T', ' ');
}

const today = () => localTime(Date.now()).slice(0, 10);

/** Local time, without the date if that is today. */
export const shortTime = (time) => localTime(time).replace(`${today()} `, '');

/** The clocks by which a time can be meant. The first is the default. */
export const clocks = Object.entries({ '': 'When sent', server: 'When stored' });

export const timeExamples = '15m ago, 14:30, 2026-01-31 12:00';

/** Returns RFC 3339, so that an address means the same moment tomorrow and in another zone. */
export function parseTime(typed) {
  const text = typed.trim();
  const ago = /^(\d{1,4}(?:\.\d+)?) *(s|sec|seconds?|m|min|minutes?|h|hours?|d|days?)(?: +ago)?$/i.exec(text);
  if (ago) return new Date(Date.now() - ago[1] * { s: 1e3, m: 6e4, h: 36e5, d: 864e5 }[ago[2][0].toLowerCase()]).toISOString();
  const parts = /^(\d{4}-\d\d-\d\d)?[T ]*(?:(\d\d?)(:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|[+-]\d\d:\d\d)?)?$/.exec(text);
  const [, day = today(), hour = '0', rest = ':00', zone = ''] = parts ?? [];
  const date = new Date(`${day}T${hour.padStart(2, '0')}${rest}${zone}`);
  // Date takes the 30th of February for a day in March.
  if (!text || !parts || Number.isNaN(date.getTime()) || !new Date(day).toISOString().startsWith(day)) {
    throw new Error(`"${typed}" is not a time. Write it like one of these: ${timeExamples}.`);
  }
  const micros = /\.\d{3}(\d+)/.exec(rest)?.[1] ?? '';
  return date.toISOString().replace('Z', `${micros}Z`);
}

/** Reads a whole number, also as the console prints it. */
export function parseWhole(typed, what) {
  const text = typed.trim();
  const n = /^(\d+|\d{1,3}([, _]\d{3})+)$/.test(text) ? Number(text.replace(/\D/g, '')) : Number.NaN;
  if (!Number.isSafeInteger(n)) throw new Error(`"${typed}" is not ${what}. Write a whole number, as in 1200.`);
  return n;
}

/** Spells out characters that cannot be seen or that reverse the text around them. Line breaks and tabs stay. */
export function legible(text) {
  return text.replace(/[^\P{Cc}\t\n]|[\p{Bidi_Control}\u200b\u2028\u2029\ufeff]/gu, (letter) =>
    letter === '\r' ? '\\r' : `\\u${letter.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** A name on one line. */
export const label = (name) => legible(name).replaceAll('\n', '\\n').replaceAll('\t', '\\t');

/** A message of the server as a sentence. */
export const sentence = (text) => label(text).replace(/^(?!galgo|\w+[._])./, (first) => first.toUpperCase());

const protocolNames = { iggy: 'Iggy', kafka: 'Kafka', mixed: 'Iggy and Kafka', http: 'HTTP', quic: 'QUIC', websocket: 'WebSocket' };

export const protocolName = (protocol) => protocolNames[protocol] ?? protocol;
