import { sendMessage, withQuery } from '../api/actions.js';
import { useData } from '../api/changes.js';
import { sendBySchema, topicSchemas } from '../api/schemas.js';
import { address, go, href, placeOf, topicPath } from '../lib/address.js';
import { draftOf, hexOf, withStoredParts } from '../lib/copy.js';
import { count, label, sentence } from '../lib/format.js';
import { isJSON } from '../lib/json.js';
import { fromHex, toBase64 } from '../lib/payload.js';
import { topicTitle } from '../lib/topic.js';
import { html, useMemo, useState } from '../lib/view.js';
import { Button, Field, Input, partitionOptions, Select, useForm } from '../ui/controls.js';
import { ActionDialog } from '../ui/dialog.js';
import { Notice, ReadFailure, tell } from '../ui/notice.js';
import { SchemaText, typeNames } from '../ui/schema.js';
import { TopicField, useTopics } from '../ui/topic-field.js';

const encodings = Object.entries({ text: 'Text or JSON', hex: 'Hex', tombstone: 'Tombstone' });
const bySchema = { json: 'JSON, by the schema', csv: 'CSV, by the schema' };
const integers = ['int', 'uint'].flatMap((kind) => [8, 16, 32, 64, 128].map((bits) => kind + bits));
const types = ['string', 'bool', ...integers, 'float32', 'float64', 'raw'].map((type) => [type, type]);
const blankHeader = { key: '', type: 'string', value: '' };

function payloadOf(payload, encoding) {
  if (encoding === 'tombstone') return { tombstone: true };
  return encoding === 'hex' ? { base64: toBase64(fromHex(payload)) } : { text: payload };
}

function messageOf({ payload, encoding, partition, key, keyless, key_base64, headers, headers_base64 }) {
  const filled = headers.filter((header) => header !== blankHeader);
  return {
    ...payloadOf(payload, encoding),
    ...(partition && { partition: Number(partition) }),
    ...(key ? { key } : keyless ? { key: null } : { key_base64 }),
    ...(filled.length > 0 ? { headers: filled } : { headers_base64 }),
  };
}

function Headers({ headers, onChange }) {
  const row = (header, i) => {
    const bind = (name) => ({
      'aria-label': `Header ${i + 1} ${name}`,
      value: header[name] ?? '',
      onInput: (event) => onChange(headers.with(i, { ...header, [name]: event.target.value })),
    });
    return html`
      <div class="header-editor">
        <${Input} placeholder="key" ...${bind('key')} />
        <${Select} options=${types} ...${bind('type')} />
        <${Input} placeholder=${header.value === null ? 'null' : header.type === 'raw' ? 'value in hex' : 'value'} ...${bind('value')} />
        <${Button} class="quiet" icon="close" name="Remove header ${i + 1}" onClick=${() => onChange(headers.toSpliced(i, 1))} />
      </div>`;
  };
  const add = () => onChange([...headers, blankHeader]);
  return html`<div class="stack tight">${headers.map(row)}<div><${Button} class="quiet" icon="plus" onClick=${add}>Add a header<//></div></div>`;
}

/** @param {{of: string, schema?: import('../api/schemas.js').Schema}} props */
function SchemaNote({ of, schema }) {
  if (!schema) return undefined;
  return html`
    <details>
      <summary>${of}: ${typeNames[schema.type]}, version ${schema.version} of ${label(schema.subject)}</summary>
      <${SchemaText} schema=${schema} />
    </details>`;
}

/** Advice of the API that names routes and parameters, by a part of it, and what the dialog says instead. */
const ownAdvice = Object.entries({
  'encode=false': 'Compare it with the schema above. To store the bytes as they are, set "Written as" to text or hex',
  'GET /schemas': 'The schema of the keys has changed. Check whether an earlier try is stored, and then open this dialog again',
});

const reword = ({ message, next }) => ({
  message: message.replace(/^messages\[0\]: /, ''),
  next: ownAdvice.find(([part]) => next?.includes(part))?.[1] ?? next,
});

/** original is a message to begin with. A copy of it may go to another topic. */
export function SendMessage({ topic, original }) {
  const first = useMemo(() => draftOf(original ?? {}), [original]);
  const [draft, bind, change] = useForm(() => ({ ...first, ...(!original && { encoding: '' }), type: '', to: topic.full_name }));
  const elsewhere = draft.to.trim() !== topic.full_name;
  const topics = useTopics(elsewhere ? draft.to.trim() : undefined);
  const target = elsewhere ? topics.find((one) => one.full_name === draft.to.trim()) : topic;
  const found = useData(target && topicSchemas(target), ['metadata']);
  // A retry must be the same request, so it keeps the schemas of the try that may be stored.
  const [tried, setTried] = useState();
  const schemas = tried?.draft === JSON.stringify(draft) ? tried.schemas : (!found.stale && found.data) || {};
  const onDoubt = (inDoubt) => setTried(inDoubt ? { draft: JSON.stringify(draft), schemas } : undefined);
  const offered = [...(schemas.value ? Object.entries(bySchema) : []), ...encodings];
  const [encoding] = offered.find(([name]) => name === draft.encoding) ?? offered[0];
  const tombstone = encoding === 'tombstone';
  const encodesValue = encoding in bySchema;
  // A copy keeps its bytes where they mean the same: those of a schema only in their own topic.
  const keyIsTyped = !original || draft.key !== first.key;
  const stays = {
    value: first.decoded.value && !elsewhere && draft.encoding === 'json' && draft.payload === first.payload,
    key: first.decoded.key && !elsewhere && !keyIsTyped && encoding !== 'csv',
  };
  const encodesKey = schemas.key && (keyIsTyped || (first.decoded.key && !stays.key));
  const encodes = (encodesValue && !stays.value) || (encodesKey && (stays.value || tombstone || (!schemas.value && encoding === 'text')));
  const ignoresSchema = !encodes && ((schemas.key && !stays.key) || (schemas.value && !tombstone && !stays.value));
  const isForeign = elsewhere && first.decoded.value && encoding === 'hex';
  const onlyNull = tombstone && target && !target.retention.compaction && !original?.tombstone;
  const hasHeaders = encoding !== 'csv';
  const keyId = schemas.key?.id;
  const build = () => {
    if (!target) throw new Error(`There is no topic "${draft.to}" that you may see.`);
    const typed = messageOf({ ...draft, encoding, ...(!hasHeaders && { headers: [] }) });
    const message = withStoredParts(typed, original, first.decoded, stays);
    const type = encodesValue ? draft.type.trim() : '';
    if (encodes) return sendBySchema(target, message, { format: encodesValue ? encoding : 'lines', type, keyId });
    const raw = Boolean(ignoresSchema || stays.value || stays.key);
    return withQuery(sendMessage(target, message, raw), { encode: raw ? 'false' : undefined });
  };
  const done = ({ partitions: [stored], note, count: sent }) => {
    const place = `in ${label(topicTitle(target))}, partition ${stored.partition}, at offset ${stored.offset}.`;
    if (encoding === 'csv') tell(`Stored ${count(sent, 'message')} ${place} ${sentence(note ?? '')}`);
    else tell(note ? sentence(note) : `Stored ${place}`);
    if (!elsewhere && topic.can.read) go(href(topicPath(topic), { ...address.value.query, message: placeOf(stored) }));
  };
  const chooseTopic = (event) => change({ to: event.target.value, partition: '' }); // There the key may belong in another partition.
  const typeKey = (event) => change({ key: event.target.value, ...(original && draft.partition === first.partition && { partition: '' }) });
  const chooseEncoding = ({ target: { value } }) => {
    const isUnedited = first.decoded.value && [first.payload, hexOf(original)].includes(draft.payload);
    const byKey = value === 'csv' && draft.key && { partition: '' }; // The rows of a table take a key or a partition, not both.
    change({ encoding: value, ...byKey, ...(isUnedited && { payload: value === 'hex' ? hexOf(original) : first.payload }) });
  };
  const doubtful = !tombstone && !encodesValue && /^\s*\{/.test(draft.payload) && !isJSON(draft.payload);
  return html`
    <${ActionDialog} title=${original ? 'Send a copy' : `Send a message to ${label(topicTitle(topic))}`} verb="Send" build=${build} done=${done}
      onDoubt=${onDoubt} reword=${reword} ready=${!target || !found.stale} confirm=${onlyNull ? target.name : undefined}>
      ${original && html`<${TopicField} label="To topic" topics=${topics} value=${draft.to} onInput=${chooseTopic} />`}
      ${!tombstone && html`<${Field} label="Payload" tag="textarea" rows="8" ...${bind('payload')} />`}
      ${tombstone && !onlyNull && html`<p class="dim">A tombstone deletes its key from a compacted topic.</p>`}
      ${onlyNull && html`<${Notice} tone="warning" title="The topic is not compacted, so this deletes nothing">Its consumers get a message whose value is null.<//>`}
      ${isForeign && html`<p class="warning toned">These bytes name a schema of ${label(topicTitle(topic))}, and may not be decodable in another topic.</p>`}
      ${encodesValue && !stays.value && original?.decoded?.warning && html`<p class="warning toned">${sentence(original.decoded.warning)}</p>`}
      ${doubtful && html`<p class="warning toned">This is not valid JSON. It would be sent as it is.</p>`}
      <${SchemaNote} of="Value" schema=${schemas.value} /><${SchemaNote} of="Key" schema=${schemas.key} />
      ${!found.stale && html`<${ReadFailure} error=${found.error} />`}
      ${ignoresSchema && html`<p class="warning toned">The topic gets these bytes as they are, without its schema.</p>`}
      ${encodesValue && schemas.value.type === 'PROTOBUF' && html`<${Field} label="Message type" placeholder="the first" ...${bind('type')} />`}
      <div class="row">
        <${Field} label="Written as" options=${offered} value=${encoding} onInput=${chooseEncoding} />
        <${Field} label="Partition" options=${partitionOptions('Any, or by key', target?.partition_count)} ...${bind('partition')} />
        <${Field} label="Key" placeholder=${draft.key_base64 === undefined ? 'optional' : 'as it is stored'} value=${draft.key} onInput=${typeKey} />
      </div>
      ${hasHeaders && draft.headers_base64 && html`<p class="dim">The headers are copied as they are stored.</p>`}
      ${hasHeaders && !draft.headers_base64 && html`<${Headers} headers=${draft.headers} onChange=${(headers) => change({ headers })} />`}
    <//>`;
}
