// What a copy of a message begins with, and when it may keep the bytes of its original.
import { keyBytes } from './decoders.js';
import { indented } from './json.js';
import { fromBase64, recognise, toBase64, toHex } from './payload.js';

/** The JSON of a key or a value that a schema has decoded. Without a schema it would be a guess, which nothing can encode again. */
const decodedText = (decoded) => (decoded?.format === 'protobuf' && !decoded.schema ? undefined : decoded?.json);

const readable = (json) =>
  indented(json)
    .map((token) => token.text)
    .join('');

/** The fields of the form for a message. The parts that a schema has decoded are shown decoded. */
export function draftOf(original) {
  const { base64 = '', tombstone, partition = '', key, key_base64, headers = [], headers_base64 } = original;
  const bytes = fromBase64(base64);
  const { text } = recognise(bytes);
  const [value, decodedKey] = [original.decoded, original.decoded_key].map(decodedText);
  const draft = {
    payload: text ?? toHex(bytes),
    encoding: tombstone ? 'tombstone' : text === undefined ? 'hex' : 'text',
    partition: String(partition),
    key: key ?? '',
    keyless: key === null,
    key_base64,
    headers,
    headers_base64,
  };
  return {
    ...draft,
    ...(value && { payload: readable(value), encoding: 'json' }),
    ...(decodedKey && { key: decodedKey.startsWith('"') ? JSON.parse(decodedKey) : decodedKey, key_base64: undefined }),
    decoded: { value: Boolean(value), key: Boolean(decodedKey) },
  };
}

export const hexOf = (original) => toHex(fromBase64(original.base64 ?? ''));

/**
 * Gives a message the stored bytes of the decoded parts of its original that stay as they are. A schema of another version would
 * give a key other bytes, and so make it another key. A header that names a schema goes with the bytes that it describes.
 */
export function withStoredParts(message, original, decoded, stays) {
  const { text, key, ...rest } = message;
  const isNew = { key: decoded.key && !stays.key, value: decoded.value && !stays.value && text !== undefined };
  const isOutdated = (header) => ['key', 'value'].some((part) => isNew[part] && header.key === `__${part}_schema_id`);
  return {
    ...rest,
    ...(stays.value ? { base64: original.base64 } : text !== undefined && { text }),
    ...(stays.key ? { key_base64: toBase64(keyBytes(original)) } : key !== undefined && { key }),
    ...(rest.headers && { headers: rest.headers.filter((header) => !isOutdated(header)) }),
  };
}
