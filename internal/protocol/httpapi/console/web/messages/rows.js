import { here, placeOf } from '../lib/address.js';
import { decodeAs, keyBytes, valueJSON } from '../lib/decoders.js';
import { label, shortTime, size } from '../lib/format.js';
import { oneLine } from '../lib/json.js';
import { formatName, fromBase64, keyText, recognise, toHex } from '../lib/payload.js';
import { html, useMemo } from '../lib/view.js';
import { followRow } from '../ui/table.js';
import { fieldsOf, mayHide } from './fields.js';
import { columnsOf } from './layout.js';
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

const notDecoded = (reason) => reason && html`<span class="badge warning" title=${reason}>not decoded</span>`;

export function content(message, needle, decoder) {
  if (message.size === 0) return html`<span class="badge">${message.tombstone ? 'tombstone' : 'empty'}</span>`;
  const bytes = fromBase64(message.base64);
  const chosen = decodeAs(decoder, bytes);
  if (chosen.text) return coloured(excerpt([{ kind: 'text', text: chosen.text }], needle), needle);
  return html`${notDecoded(chosen.error)}${recognised(message, bytes, needle)}`;
}

function recognised(message, bytes, needle) {
  const { format, text, json } = recognise(bytes, message.truncated);
  const { decoded } = message;
  if (decoded?.json && decoded.json === valueJSON(message)) {
    return html`<span class="badge" title=${decoded.schema}>${formatName(decoded)}</span>${coloured(excerpt(oneLine(decoded.json), needle), needle)}`;
  }
  if (decoded?.truncated) return html`<span class="badge">${formatName(decoded)}</span><span class="dim">too long for the list</span>`;
  const failed = notDecoded(decoded?.error);
  const tokens = json ? oneLine(json) : [{ kind: 'text', text: text ?? toHex(bytes.subarray(0, lettersMax / 3)) }];
  return html`${failed}${text === undefined && html`<span class="badge">${format}</span>`}${coloured(excerpt(tokens, needle), needle)}`;
}

export function headers(message, needle) {
  const pair = ({ key, value, type = 'string' }) => html`
    <span title=${type}><span class="dim">${marked(key, needle)}=</span>${headerValue(value?.slice(0, headerLettersMax), needle)} </span>`;
  return message.headers?.slice(0, headersMax).map(pair);
}

export function keyOf(message, needle, decoder) {
  const stored = keyText(message);
  if (stored === undefined) return undefined;
  const { text = message.decoded_key?.json && joined(oneLine(message.decoded_key.json)), error } = decodeAs(decoder, keyBytes(message));
  const key = text ?? stored;
  const shown = key.length > keyMax ? `${key.slice(0, keyMax)}…` : key;
  const binary = !text && !message.key && key !== '';
  return html`
    <span class="badge ${error ? 'warning' : 'accent'}" title=${error ?? 'Key'}>${binary && html`<i>hex </i>`}${marked(shown, needle) || 'empty key'}</span>${' '}`;
}

const columnTitle = (name) => label(name.replace(/^value\./, ''));

function fieldCells(message, needle, columns) {
  const fields = columns.length > 0 && fieldsOf(message);
  const shown = (name) => {
    if (fields.get(name)) return coloured(excerpt(oneLine(fields.get(name)), needle), needle);
    return mayHide(message, name) ? html`<span class="badge" title="The list has only the start of this message">open to see</span>` : '–';
  };
  return columns.map((name) => html`<td class="chosen mono" data-title=${columnTitle(name)}>${shown(name)}</td>`);
}

function Row({ message, opened, needle, withHeaders, layout, bySent }) {
  // Preact skips what it has rendered already, so a new row does not cost the others.
  const cells = useMemo(
    () => ({
      fields: fieldCells(message, needle, columnsOf(layout)),
      content: html`<td class="content mono">${keyOf(message, needle, layout.key_as)}${content(message, needle, layout.value_as)}</td>`,
      headers: html`<td class="headers mono">${headers(message, needle)}</td>`,
    }),
    [message, needle, ...Object.values(layout)],
  );
  const time = bySent && !message.placeholders?.includes('sent_at') ? message.sent_at : message.time;
  return html`
    <tr aria-current=${opened}>
      <td class="mono dim" title=${time}>${shortTime(time)}</td>
      <td class="mono">
        <a data-row href=${here({ message: placeOf(message) })} title="Partition ${message.partition}, offset ${message.offset}">
          <span class="dim">${message.partition}:</span>${message.offset}
        </a>
      </td>
      ${cells.fields}
      ${cells.content}
      ${withHeaders && cells.headers}
      <td class="size num dim wide">${size(message.size)}</td>
    </tr>`;
}

export function Rows({ rows, opened, needle, empty, layout, bySent }) {
  if (rows.length === 0) return html`<p class="empty">${empty}</p>`;
  const withHeaders = !layout.columns && rows.some((message) => message.headers);
  const row = (message) => html`
    <${Row} key=${message.serial} message=${message} opened=${placeOf(message) === opened} needle=${needle} withHeaders=${withHeaders}
      layout=${layout} bySent=${bySent} />`;
  const table = html`
    <table class="messages">
      <thead>
        <tr>
          <th>${bySent ? 'Sent, local time' : 'Stored, local time'}</th>
          <th title="Partition and offset">Offset</th>
          ${columnsOf(layout).map((name) => html`<th class="chosen" title=${label(name)}>${columnTitle(name)}</th>`)}
          <th>Payload</th>
          ${withHeaders && html`<th class="headers">Headers</th>`}
          <th class="size num wide">Size</th>
        </tr>
      </thead>
      <tbody onClick=${followRow}>${rows.map(row)}</tbody>
    </table>`;
  return layout.columns ? html`<div class="scrolls">${table}</div>` : table;
}
