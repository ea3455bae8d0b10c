import { here, placeOf } from '../lib/address.js';
import { shortTime, size } from '../lib/format.js';
import { oneLine } from '../lib/json.js';
import { formatName, fromBase64, keyText, recognise, toHex } from '../lib/payload.js';
import { html, useMemo } from '../lib/view.js';
import { followRow } from '../ui/table.js';
import { coloured, headerValue, joined, marked, patternOf } from './text.js';

const lettersMax = 240;
const lettersBeforeHit = 30;
const headersMax = 6;
const keyMax = 40;
const headerLettersMax = 80;

/** The part of a line that fits a row. It begins shortly before a hit that would be out of sight. */
function excerpt(tokens, needle) {
  const hit = needle ? joined(tokens).search(patternOf(needle)) : 0;
  const from = hit > 2 * lettersBeforeHit ? hit - lettersBeforeHit : 0;
  const kept = from > 0 ? [{ text: '…' }] : [];
  let at = 0;
  for (const { kind, text } of tokens) {
    if (at >= from + lettersMax) break;
    if (at + text.length > from) kept.push({ kind, text: text.slice(Math.max(from - at, 0), from + lettersMax - at) });
    at += text.length;
  }
  return kept;
}

function content(message, needle) {
  if (message.size === 0) return html`<span class="badge">${message.tombstone ? 'tombstone' : 'empty'}</span>`;
  const bytes = fromBase64(message.base64);
  const { format, text, json } = recognise(bytes, message.truncated);
  const { decoded } = message;
  // Without a schema, Protobuf is a guess that many bytes fit.
  if (decoded?.json && (decoded.schema || !json)) {
    return html`<span class="badge" title=${decoded.schema}>${formatName(decoded)}</span>${coloured(excerpt(oneLine(decoded.json), needle), needle)}`;
  }
  if (decoded?.truncated) return html`<span class="badge">${formatName(decoded)}</span><span class="dim">too long for the list</span>`;
  const failed = decoded?.error && html`<span class="badge warning" title=${decoded.error}>not decoded</span>`;
  const tokens = json ? oneLine(json) : [{ kind: 'text', text: text ?? toHex(bytes.subarray(0, lettersMax / 3)) }];
  return html`${failed}${text === undefined && html`<span class="badge">${format}</span>`}${coloured(excerpt(tokens, needle), needle)}`;
}

function headers(message, needle) {
  const pair = ({ key, value, type = 'string' }) => html`
    <span title=${type}><span class="dim">${marked(key, needle)}=</span>${headerValue(value?.slice(0, headerLettersMax), needle)} </span>`;
  return message.headers?.slice(0, headersMax).map(pair);
}

function keyOf(message, needle) {
  const key = keyText(message);
  if (key === undefined) return undefined;
  const shown = key.length > keyMax ? `${key.slice(0, keyMax)}…` : key;
  const binary = !message.key && key !== '';
  return html`<span class="badge accent" title="Key">${binary && html`<i>hex </i>`}${marked(shown, needle) || 'empty key'}</span>${' '}`;
}

function Row({ message, opened, needle, withHeaders }) {
  // Preact skips what it has rendered already, so a new row does not cost the others.
  const cells = useMemo(
    () => ({
      content: html`<td class="content mono">${keyOf(message, needle)}${content(message, needle)}</td>`,
      headers: html`<td class="headers mono">${headers(message, needle)}</td>`,
    }),
    [message, needle],
  );
  return html`
    <tr aria-current=${opened}>
      <td class="mono dim" title=${message.time}>${shortTime(message.time)}</td>
      <td class="mono">
        <a data-row href=${here({ message: placeOf(message) })} title="Partition ${message.partition}, offset ${message.offset}">
          <span class="dim">${message.partition}:</span>${message.offset}
        </a>
      </td>
      ${cells.content}
      ${withHeaders && cells.headers}
      <td class="size num dim wide">${size(message.size)}</td>
    </tr>`;
}

export function Rows({ rows, opened, needle, empty }) {
  if (rows.length === 0) return html`<p class="empty">${empty}</p>`;
  const withHeaders = rows.some((message) => message.headers);
  const row = (message) => html`
    <${Row} key=${message.serial} message=${message} opened=${placeOf(message) === opened} needle=${needle} withHeaders=${withHeaders} />`;
  return html`
    <table class="messages">
      <thead>
        <tr>
          <th>Local time</th>
          <th title="Partition and offset">Offset</th>
          <th>Payload</th>
          ${withHeaders && html`<th class="headers">Headers</th>`}
          <th class="size num wide">Size</th>
        </tr>
      </thead>
      <tbody onClick=${followRow}>${rows.map(row)}</tbody>
    </table>`;
}
