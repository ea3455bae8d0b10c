// @ts-check
// The fields of a message that can be columns, named as in a filter.
/** @import {Message} from '../api/types.js' */
import { keyBytes, valueJSON } from '../lib/decoders.js';
import { tokens } from '../lib/json.js';
import { recognise } from '../lib/payload.js';
import { joined } from './text.js';

const depthMax = 8;

/** @param {string} quoted A name as JSON. Its commas are escaped, because they separate the columns in an address. */
const step = (quoted) => (/^"[a-z_]\w*"$/i.test(quoted) ? `.${quoted.slice(1, -1)}` : `[${quoted.replaceAll(',', '\\u002c')}]`);

/**
 * Adds the members at all depths. A list is one field. A member whose end a preview has cut off is left out.
 * @param {Map<string, string>} fields
 * @param {string} root
 * @param {string} json
 */
function addMembers(fields, root, json) {
  const all = [...tokens(json)];
  /** @type {{path?: string, member?: string, from?: number}[]} */
  const open = [];
  for (const [i, { kind, text }] of all.entries()) {
    const inner = open.at(-1);
    if (kind === 'key' && inner?.path) Object.assign(inner, { member: inner.path + step(text), from: i + 2 });
    if (text === '{' || text === '[') open.push(text === '{' && open.length < depthMax ? { path: inner ? inner.member : root } : {});
    if ((text === ',' || text === '}') && inner?.member && !fields.has(inner.member)) fields.set(inner.member, joined(all.slice(inner.from, i)));
    if (text === '}' || text === ']') open.pop();
  }
}

/**
 * @param {Message} message
 * @returns {Map<string, string>} the JSON of each field
 */
export function fieldsOf(message) {
  const fields = new Map();
  addMembers(fields, 'value', valueJSON(message) ?? '');
  addMembers(fields, 'key', message.decoded_key?.json ?? recognise(keyBytes(message)).json ?? '');
  for (const { key, value = null } of message.headers ?? []) fields.set(`headers${step(JSON.stringify(key))}`, JSON.stringify(value));
  return fields;
}

/**
 * Reports whether a message may have a field that fieldsOf cannot see.
 * @param {Message} message
 * @param {string} name
 */
export function mayHide({ truncated, decoded, decoded_key }, name) {
  if (name.startsWith('key')) return Boolean(decoded_key?.truncated);
  return name.startsWith('value') && Boolean(truncated || decoded?.truncated);
}
