// Command lines for bash and zsh, in which every value stays one word of text.
import { fromText, toHex } from './payload.js';

// A terminal acts on pasted control characters even between quotes, and the others can hide a part of the line.
const unseen = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u;
const escaped = new RegExp(`${unseen.source}|['\\\\!]`, 'gu');

export function quote(value) {
  const word = String(value);
  if (/^[\w@+:,./-][\w@%+=:,./-]*$/.test(word)) return word;
  if (!unseen.test(word)) return `'${word.replaceAll("'", "'\\''")}'`;
  return `$'${word.replace(escaped, (letter) => (letter === '\n' ? '\\n' : `\\x${toHex(fromText(letter), '\\x')}`))}'`;
}

/** A stream, topic, group or user as an argument: with a prefix if the command would read its name as something else. */
function argument(value) {
  if (typeof value !== 'object') return String(value);
  if (value.name.includes('\0')) return `id:${value.id}`; // no argument can hold it
  return /^\d+$|^(id|name):/.test(value.name) ? `name:${value.name}` : value.name;
}

function flagWords(name, value) {
  if (value === true) return [`--${name}`];
  return value === undefined || value === false || value === '' ? [] : [`--${name}`, argument(value)];
}

/** A command of galgo. A flag whose value is an array is repeated. */
export function galgo(command, args = [], flags = {}) {
  const words = args.map(argument);
  const options = Object.entries(flags).flatMap(([name, value]) => [value].flat().flatMap((one) => flagWords(name, one)));
  const rest = words.some((word) => word.startsWith('-')) ? [...options, '--', ...words] : [...words, ...options];
  return ['galgo', command, ...rest.map(quote)].join(' ');
}

/** An action whose body has secrets gives shownBody without them. */
export function curl({ method = 'GET', body, shownBody = body, csv, accept }, url) {
  const lines = [`curl${accept ? ' -N' : ''}${method === 'GET' ? '' : ` -X ${method}`} ${quote(url)}`, '-H "Authorization: Bearer $GALGO_TOKEN"'];
  if (accept) lines.push(`-H ${quote(`Accept: ${accept}`)}`);
  if (shownBody) lines.push("-H 'Content-Type: application/json'", `-d ${quote(JSON.stringify(shownBody))}`);
  if (csv) lines.push("-H 'Content-Type: text/csv'", `--data-raw ${quote(csv)}`);
  return lines.join(' \\\n  ');
}
