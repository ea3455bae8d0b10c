// @ts-check
// The formats that a user can choose for keys and values, because their bytes do not reveal them.
import { fromBase64, fromText, recognise, toBase64, toHex } from './payload.js';

/** @import {Message} from '../api/types.js' */
/** @typedef {{name: string, sizes?: number[], read: (bytes: Uint8Array) => string}} Decoder */

const unsigned = (/** @type {Uint8Array} */ bytes) => BigInt(`0x${toHex(bytes, '')}`);
const signed = (/** @type {Uint8Array} */ bytes) => String(BigInt.asIntN(8 * bytes.length, unsigned(bytes)));
const integerSizes = [1, 2, 4, 8, 16];

/** @param {Uint8Array} bytes */
function float(bytes) {
  const data = new DataView(bytes.buffer, bytes.byteOffset);
  if (bytes.length === 8) return String(data.getFloat64(0));
  const exact = data.getFloat32(0);
  return String([6, 7, 8, 9].map((digits) => Number(exact.toPrecision(digits))).find((short) => Math.fround(short) === exact) ?? exact);
}

/** @param {Uint8Array} bytes */
const uuid = (bytes) => toHex(bytes, '').replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');

/**
 * Numbers are big-endian, as Kafka's serializers write them, unless the name says otherwise.
 * @type {Map<string | undefined, Decoder>}
 */
export const decoders = new Map(
  Object.entries({
    text: { name: 'Text', read: (/** @type {Uint8Array} */ bytes) => new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes) },
    hex: { name: 'Hex', read: toHex },
    base64: { name: 'Base64', read: toBase64 },
    int: { name: 'Integer', sizes: integerSizes, read: signed },
    uint: { name: 'Unsigned integer', sizes: integerSizes, read: (/** @type {Uint8Array} */ bytes) => String(unsigned(bytes)) },
    'int-le': { name: 'Integer, little-endian', sizes: integerSizes, read: (/** @type {Uint8Array} */ bytes) => signed(bytes.toReversed()) },
    float: { name: 'Float', sizes: [4, 8], read: float },
    uuid: { name: 'UUID', sizes: [16], read: uuid },
  }),
);

/**
 * Has neither text nor error if no decoder is chosen.
 * @param {string | undefined} chosen
 * @param {Uint8Array} bytes
 * @returns {{name?: string, text?: string, error?: string}}
 */
export function decodeAs(chosen, bytes) {
  const decoder = decoders.get(chosen);
  if (!decoder) return {};
  const { name, sizes, read } = decoder;
  return sizes?.includes(bytes.length) === false ? { error: `${name} takes ${sizes.join(' or ')} bytes.` } : { name, text: read(bytes) };
}

/** @param {Message} message */
export const keyBytes = ({ key, key_base64 = '' }) => (key ? fromText(key) : fromBase64(key_base64));

/**
 * The value as JSON, if it has a structure. Without a schema, Protobuf is a guess that many bytes fit.
 * @param {Message} message
 * @returns {string | undefined}
 */
export function valueJSON({ base64 = '', truncated, decoded }) {
  return (decoded?.schema && decoded.json) || recognise(fromBase64(base64), truncated).json || decoded?.json;
}
