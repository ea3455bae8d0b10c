// The modules that need no browser.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import * as MessagePack from '@msgpack/msgpack';
import { parseTime, parseWhole } from '../../internal/protocol/httpapi/console/web/lib/format.js';
import { indented, parseMessages } from '../../internal/protocol/httpapi/console/web/lib/json.js';
import { fromHex, fromText, recognise } from '../../internal/protocol/httpapi/console/web/lib/payload.js';
import { quote } from '../../internal/protocol/httpapi/console/web/lib/shell.js';

globalThis.MessagePack = MessagePack;
process.env.TZ = 'Europe/Madrid';

const pretty = (json) =>
  indented(json)
    .map((token) => token.text)
    .join('');

test('escapes in JSON are shown as the letters that they stand for', () => {
  assert.equal(pretty(String.raw`"Zo\u00eb \ud83d\ude00 \\u00eb \u0022\u0000\n\ud83d"`), String.raw`"Zoë 😀 \\u00eb \"\u0000\n\ud83d"`);
});

test('indenting JSON changes nothing but the space', () => {
  const value = { a: [], b: {}, 'c":': [1, [{ d: '\\', e: '{ , }' }], null], f: '' };
  assert.equal(pretty(JSON.stringify(value)), JSON.stringify(value, null, 2));
  const exact = '{"2":1.10,"1":18446744073709551615,"1":1e999}';
  assert.equal(pretty(exact).replace(/\s/g, ''), exact);
  assert.equal(pretty('{"cut":"in a stri\\'), '{\n  "cut": "in a stri\\');
});

test('decoded payloads keep their text', () => {
  const payloads = ['{"json":18446744073709551615,"2":["}",{"json":"\\""}],"1":1.10}', '"a,b"', '7', 'null', '[]'];
  const messages = payloads.map((json, i) => `{"key":"\\"json\\":","decoded":{"json":${json}${i % 2 ? ',"schema":"s"' : ''}}}`);
  assert.deepEqual(
    parseMessages(`{"messages":[${messages}]}`).messages.map(({ key, decoded }) => [key, decoded.json]),
    payloads.map((json) => ['"json":', json]),
  );
});

test('formats are told apart', () => {
  const cases = [
    ['JSON', fromText(' [1]\n')],
    ['JSON', fromText('{"a":"ñ').subarray(0, -1), true],
    ['Text', fromText('{"a":')],
    ['Text', fromText('[12:00] \x1b[31mred\r\n'), true],
    ['MessagePack', fromHex('81 01 c4 01 ff')],
    ['Hex', fromHex('81 01 02 03')],
    ['Hex', fromHex('ff')],
    ['Hex', fromHex('08 01')],
    ['Hex', fromHex('dd 00 0f 00 00'.repeat(200_000))],
    ['Hex', fromHex(`${'91'.repeat(100_000)}01`)],
  ];
  for (const [i, [format, bytes, cut]] of cases.entries()) assert.equal(recognise(bytes, cut).format, format, `case ${i}`);
});

test('times and numbers are read as people type them, or refused', () => {
  assert.equal(parseTime(' 2026-01-31 '), '2026-01-30T23:00:00.000Z');
  assert.equal(parseTime('2026-07-01 9:05'), '2026-07-01T07:05:00.000Z');
  assert.equal(parseTime('2026-01-31T12:00:00.123456+02:00'), '2026-01-31T10:00:00.123456Z');
  assert.equal(Math.round((Date.now() - Date.parse(parseTime('3 days ago'))) / 36e5), 72);
  for (const bad of ['', '12', '2026-02-30', '2026-13-01', '25:00', '3 months', '01/02/2026']) assert.throws(() => parseTime(bad), /is not a time/);
  assert.equal(parseWhole(' 1,200 '), 1200);
  for (const bad of ['', '1,2', '-1', '1.5', '9007199254740993']) assert.throws(() => parseWhole(bad, 'an offset'), /is not an offset/);
});

test('a quoted word comes out of a shell as it went in', () => {
  const letters = Array.from({ length: 160 }, (_, i) => String.fromCharCode(i + 1));
  const words = ['', '$(echo x)', '`echo x`', '{a,b}', '\u202e1', ...letters, ...letters.map((letter) => `'\n${letter}a\\`)];
  const line = `printf '%s\\0' ${words.map(quote).join(' ')}`;
  assert.doesNotMatch(line, /\p{Cc}|\p{Cf}/u);
  assert.deepEqual(execFileSync('bash', ['--norc', '-c', line], { encoding: 'utf8' }).split('\0').slice(0, -1), words);
});
