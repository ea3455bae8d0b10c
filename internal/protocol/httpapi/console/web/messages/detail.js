// One whole message.

import { getMessage, withQuery } from '../api/actions.js';
import { useData } from '../api/changes.js';
import { open } from '../api/session.js';
import { SendMessage } from '../dialogs/send.js';
import { absolute, go, here, href, placeOf, topicPath } from '../lib/address.js';
import { decodeAs, decoders, keyBytes } from '../lib/decoders.js';
import { save } from '../lib/export.js';
import { label, localTime, sentence, size } from '../lib/format.js';
import { indented } from '../lib/json.js';
import { formatName, fromBase64, hexDump, keyText, recognise, toHex } from '../lib/payload.js';
import { needed } from '../lib/roles.js';
import { html, useLayoutEffect, useMemo, useRef, useState } from '../lib/view.js';
import { Button, Choice, Copy } from '../ui/controls.js';
import { opens, ShowCommand } from '../ui/dialog.js';
import { Facts } from '../ui/layout.js';
import { Loaded, Notice, tell } from '../ui/notice.js';
import { coloured, headerValue, joined, marked } from './text.js';

const shownBytesMax = 1 << 20;
const besideLettersMax = 40; // A longer header goes below its name, where it has the whole width.
const linkedLettersMax = 256; // A longer key or header would make an address that nobody can share.

/** The ways to show a payload, the best first. Each returns what is shown and what is copied. */
function viewsOf({ base64 = '', truncated, decoded }, needle, decoder) {
  const bytes = fromBase64(base64);
  const { format, json, text } = recognise(bytes, truncated);
  const structure = (source, exact) => () => {
    const tokens = indented(source);
    return [html`<pre>${coloured(tokens, needle)}</pre>`, exact ?? joined(tokens)];
  };
  const byServer = decoded?.json && { [formatName(decoded)]: structure(decoded.json) };
  const chosen = decodeAs(decoder, bytes);
  return {
    ...(chosen.text && { [chosen.name]: () => [html`<pre>${marked(chosen.text, needle)}</pre>`, chosen.text] }),
    ...(decoded?.schema && byServer),
    ...(json && { [format]: structure(json, text) }),
    ...byServer,
    ...(text !== undefined && { Text: () => [html`<pre>${marked(text, needle)}</pre>`, text] }),
    Hex: () => [html`<pre class="dump" tabindex="0">${hexDump(bytes)}</pre>`, toHex(bytes)],
  };
}

async function download(topic, message) {
  try {
    const response = await open({ path: [...getMessage(topic, message.partition, message.offset).path, 'payload'] });
    save(`${topic.name}-${placeOf(message)}.bin`, [await response.blob()]);
  } catch (error) {
    tell(sentence(error.message));
  }
}

function Decoding({ decoded, view }) {
  if (!decoded) return undefined;
  if (decoded.error)
    return html`<${Notice} tone="warning" title=${decoded.format === 'unknown' ? 'Not decoded' : `Not decoded as ${formatName(decoded)}`}>${sentence(decoded.error)}<//>`;
  if (decoded.truncated) return html`<${Notice}>This is ${formatName(decoded)}, but too long to be shown decoded.<//>`;
  if (view !== formatName(decoded)) return undefined;
  return html`<p class="dim">${decoded.schema ? `Schema: ${label(decoded.schema)}` : 'Without a schema, fields have numbers and their types are guessed.'}</p>`;
}

function Payload({ topic, message, needle, layout }) {
  const [chosen, choose] = useState();
  const views = useMemo(() => viewsOf(message, needle, layout.value_as), [message, needle, layout.value_as]);
  const view = chosen in views ? chosen : Object.keys(views)[0];
  const [shown, copied] = useMemo(views[view], [views, view]);
  return html`
    <div class="stack tight">
      <div class="row tight">
        <${Choice} options=${Object.keys(views)} value=${view} onChange=${choose} />
        <span class="grow" />
        ${!message.truncated && html`<${Copy} name="Copy the payload" text=${copied}>Copy<//>`}
        <${Button} class="quiet" icon="download" name="Download the payload" onClick=${() => download(topic, message)} />
      </div>
      ${message.truncated && html`<${Notice}>This is the first ${size(shownBytesMax)} of ${size(message.size)}. The download has the whole payload.<//>`}
      ${view !== decoders.get(layout.value_as)?.name && html`<${Decoding} decoded=${message.decoded} view=${view} />`}
      ${shown}
    </div>`;
}

function Headers({ topic, message, needle, layout }) {
  const { headers, headers_base64 } = message;
  if (!headers && !headers_base64) return undefined;
  const pair = ({ key, value, type = 'string' }) => {
    const same = href(topicPath(topic), { ...layout, header: `${key}=${value}` });
    const shown =
      value && value.length <= linkedLettersMax
        ? html`<a class="mono lines" href=${same} title="Find messages with this header">${marked(value, needle)}</a>`
        : html`<span class="mono lines">${headerValue(value, needle)}</span>`;
    const long = value?.length > besideLettersMax || value?.includes('\n');
    return [
      html`<code>${label(key)}</code>`,
      html`${shown} ${type !== 'string' && html`<span class="badge">${type}</span>`}`,
      long ? 'whole' : undefined,
    ];
  };
  return html`
    <div class="stack tight">
      <h3>Headers</h3>
      ${headers ? html`<${Facts} pairs=${headers.map(pair)} />` : html`<pre class="dump" tabindex="0">${hexDump(fromBase64(headers_base64))}</pre>`}
    </div>`;
}

function Key({ topic, message, needle, layout }) {
  const key = keyText(message);
  if (key === undefined) return undefined;
  const { text = message.decoded_key?.json ? joined(indented(message.decoded_key.json)) : message.key } = decodeAs(layout.key_as, keyBytes(message));
  const shown = text ? marked(text, needle) : hexDump(fromBase64(message.key_base64)) || '(empty)';
  const same = key && key.length <= linkedLettersMax && html`<a href=${href(topicPath(topic), { ...layout, key })}>Find messages with this key</a>`;
  return html`
    <div class="stack tight"><div class="row"><h3 class="grow">Key</h3>${same}</div><pre class="dump" tabindex="0">${shown}</pre></div>`;
}

function Message({ topic, message, needle, layout }) {
  const { partition, offset } = message;
  const around = href(topicPath(topic), { ...layout, partition, offset: Math.max(offset - 10, 0), message: placeOf(message) });
  const time = (text) => html`<span title=${text}>${localTime(text)}</span>`;
  const given = (member) => !message.placeholders?.includes(member);
  const facts = {
    Stored: time(message.time),
    ...(given('sent_at') && { Sent: message.sent_at_us ? `${message.sent_at_us} µs from 1970` : time(message.sent_at) }),
    Size: size(message.size),
    ...(given('id') && { Id: html`<code>${message.id}</code>` }),
  };
  return html`
    ${message.tombstone && html`<${Notice}>This is a tombstone. It has no payload, and deletes its key from a compacted topic.<//>`}
    ${!message.tombstone && html`<${Payload} topic=${topic} message=${message} needle=${needle} layout=${layout} />`}
    <${Key} topic=${topic} message=${message} needle=${needle} layout=${layout} />
    <${Headers} topic=${topic} message=${message} needle=${needle} layout=${layout} />
    <div class="stack tight"><h3>Record</h3><${Facts} pairs=${Object.entries(facts)} /></div>
    <div class="row">
      <${Button} icon="send" may=${topic.can.send} right=${needed.producer} disabled=${message.truncated}
        onClick=${opens(SendMessage, { topic, original: message })}>Send a copy…<//>
      <${Button} onClick=${() => go(around)}>Show its neighbours<//>
    </div>`;
}

function close() {
  const row = document.querySelector('[aria-current="true"] [data-row]');
  go(here({ message: undefined }));
  requestAnimationFrame(() => row?.focus()); // on a phone the list is hidden until then
}

export function Detail({ topic, place, needle, layout }) {
  const [partition, offset = ''] = label(place).split('-');
  const action = getMessage(topic, partition, offset);
  const result = useData(withQuery(action, { encoding: 'base64', preview: shownBytesMax, decode: true }), []);
  const element = useRef();
  // Tab goes on in the message, not through all rows before it.
  useLayoutEffect(() => {
    element.current.focus({ preventScroll: true });
    if (getComputedStyle(element.current).position === 'static') scrollTo(0, 0); // it stands in place of the list
  }, [place]);
  return html`
    <section class="card detail" aria-label="Message" aria-busy=${result.stale} tabindex="-1" ref=${element}>
      <div class="top row tight">
        <h2 class="grow">Partition ${partition}, offset ${offset}</h2>
        <${ShowCommand} action=${action} />
        <${Copy} icon="link" name="Copy its address" text=${absolute(href(topicPath(topic), { ...layout, message: place }))} />
        <${Button} class="quiet" icon="close" name="Close the message" aria-keyshortcuts="Escape" onClick=${close} />
      </div>
      <div class="padded stack" inert=${result.stale}>
        <${Loaded} result=${result}>${(message) => html`<${Message} topic=${topic} message=${message} needle=${needle} layout=${layout} />`}<//>
      </div>
    </section>`;
}
