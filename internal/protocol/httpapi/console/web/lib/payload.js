// What the bytes of a message are: JSON, text, MessagePack, or none of these.
import { isJSON } from './json.js';

const hexPairs = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));

export const toHex = (bytes, between = ' ') => Array.from(bytes, (byte) => hexPairs[byte]).join(between);
export const toBase64 = (bytes) => btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));
export const fromText = (text) => new TextEncoder().encode(text);

export function fromBase64(text) {
  const binary = atob(text);
  return new Uint8Array(binary.length).map((_, i) => binary.charCodeAt(i));
}

export function fromHex(text) {
  const digits = text.replace(/\b0x|[\s,:]/gi, '');
  if (/[^\da-f]/i.test(digits) || digits.length % 2) throw new Error('Hex takes pairs of the digits 0 to 9 and a to f, as in "00 ff".');
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}

export function hexDump(bytes) {
  const lines = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const row = bytes.subarray(at, at + 16);
    const letters = String.fromCharCode(...row).replace(/[^ -~]/g, '.');
    lines.push(
      `${at.toString(16).padStart(4, '0')}  ${toHex(row, '')
        .replace(/.{4}(?=.)/g, '$& ')
        .padEnd(39)}  ${letters}`,
    );
  }
  return lines.join('\n');
}

/** The bytes as text, if they are UTF-8 without other control characters than those of logs. */
function asText(bytes, cut) {
  try {
    const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes, { stream: cut });
    return /[^\P{Cc}\t\n\r]/u.test(text.replaceAll('\x1b[', '')) ? undefined : text;
  } catch {
    return undefined;
  }
}

function spell(value) {
  if (typeof value === 'bigint' || typeof value === 'number') return String(value);
  if (value instanceof Uint8Array) return `"0x${toHex(value, '')}"`;
  if (Array.isArray(value)) return `[${value.map(spell)}]`;
  if (value === null || typeof value !== 'object' || value instanceof Date) return JSON.stringify(value);
  return `{${Object.entries(value).map(([key, member]) => `${JSON.stringify(key)}:${spell(member)}`)}}`;
}

// The decoder allocates an array by its stated length. The product of these bounds limits what nested headers can claim.
const packedBytesMax = 1 << 20;
const packedSlotsMax = 1 << 24;

/** MessagePack in the notation of JSON. Only a map or an array counts: most short runs of bytes are some valid scalar. */
function unpack(bytes) {
  const container = (bytes[0] >= 0x80 && bytes[0] <= 0x9f) || (bytes[0] >= 0xdc && bytes[0] <= 0xdf);
  if (!container || bytes.length > packedBytesMax) return undefined;
  const longArrays = bytes.reduce((sum, byte) => sum + (byte === 0xdc || byte === 0xdd), 1);
  try {
    const maxArrayLength = Math.min(bytes.length, packedSlotsMax / longArrays);
    return spell(globalThis.MessagePack.decode(bytes, { useBigInt64: true, maxArrayLength }));
  } catch {
    return undefined;
  }
}

/** Returns {format, text, json}. text is set if the bytes are text, json if they have a structure. cut: they are a first part. */
export function recognise(bytes, cut = false) {
  const text = asText(bytes, cut);
  if (text === undefined) {
    const json = unpack(bytes);
    return { format: json ? 'MessagePack' : 'Hex', json };
  }
  const structured = cut ? /^[\s[]*\{\s*"/.test(text) : isJSON(text);
  return structured ? { format: 'JSON', text, json: text } : { format: 'Text', text };
}

/** The key of a message as the search takes it: its text, or hex. It is undefined if the message has none. */
export const keyText = ({ key, key_base64 }) => key ?? (key_base64 === undefined ? undefined : toHex(fromBase64(key_base64), ''));

const formatNames = { avro: 'Avro', protobuf: 'Protobuf', 'json-schema': 'JSON Schema' };

/** The name of the format in which the server has decoded a payload. */
export const formatName = ({ format }) => formatNames[format] ?? format;
