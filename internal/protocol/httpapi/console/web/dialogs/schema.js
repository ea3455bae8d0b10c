// @ts-check
// Registering and deleting schemas, and the compatibility of a subject.
/** @import {Reference, Schema} from '../api/schemas.js' */
import { deleteSchema, registerSchema, setCompatibility } from '../api/schemas.js';
import { go, href } from '../lib/address.js';
import { count, label } from '../lib/format.js';
import { rewordProtection } from '../lib/topic.js';
import { html } from '../lib/view.js';
import { Field, useForm } from '../ui/controls.js';
import { ActionDialog } from '../ui/dialog.js';
import { Notice, tell } from '../ui/notice.js';
import { readable, typeNames } from '../ui/schema.js';

/** @type {Record<string, string>} */
const compatibilities = {
  inherit: 'The subject follows the setting of its context.',
  BACKWARD: 'A new version must read the data of the latest one.',
  BACKWARD_TRANSITIVE: 'A new version must read the data of all earlier ones.',
  FORWARD: 'The latest version must read the data of a new one.',
  FORWARD_TRANSITIVE: 'All earlier versions must read the data of a new one.',
  FULL: "A new version and the latest one must read each other's data.",
  FULL_TRANSITIVE: "A new version and all earlier ones must read each other's data.",
  NONE: 'Any change is allowed, also one that breaks consumers.',
};

/** @type {(line: string) => Reference} */
function referenceOf(line) {
  const parts = /^([^=]+)=(.+?)(?:@(\d+))?$/.exec(line);
  if (!parts) throw new Error(`Write the reference "${line}" as NAME=SUBJECT or NAME=SUBJECT@VERSION.`);
  return { name: parts[1], subject: parts[2], version: Number(parts[3] ?? 0) };
}

/** from is a version to begin with. @param {{subject?: string, from?: Schema}} props */
export function RegisterSchema({ subject, from }) {
  const [values, bind] = useForm({
    subject: '',
    type: from?.type ?? 'AVRO',
    schema: from ? readable(from.schema) : '',
    references: (from?.references ?? []).map((one) => `${one.name}=${one.subject}@${one.version}`).join('\n'),
  });
  const build = () => {
    const name = subject ?? values.subject.trim();
    if (!name) throw new Error('Give a subject, such as shop.orders-value.');
    const lines = values.references.split('\n').map((/** @type {string} */ line) => line.trim());
    return registerSchema(name, values.type, values.schema, lines.filter(Boolean).map(referenceOf));
  };
  const done = (/** @type {Schema} */ made) => {
    go(href(['schemas', made.subject], { version: made.version }));
    tell(`The schema is version ${made.version} of ${label(made.subject)}, with the id ${made.id}.`);
  };
  return html`
    <${ActionDialog} title=${subject ? `Register a schema for ${label(subject)}` : 'Register a schema'} verb="Register" build=${build} done=${done}>
      <div class="row">
        ${!subject && html`<${Field} label="Subject" placeholder="TOPIC-value" required ...${bind('subject')} />`}
        <${Field} label="Type" options=${Object.entries(typeNames)} ...${bind('type')} />
      </div>
      <${Field} label="Schema" tag="textarea" rows="10" required ...${bind('schema')} />
      <${Field} label="References" tag="textarea" rows="2" placeholder="optional; NAME=SUBJECT@VERSION on each line" ...${bind('references')} />
      <p class="dim">The subjects TOPIC-value and TOPIC-key belong to a topic. Sends of JSON to it are encoded by their latest versions.</p>
    <//>`;
}

/** own is the subject's own setting, if any. @param {{subject: string, own?: string}} props */
export function SetCompatibility({ subject, own = 'inherit' }) {
  const [{ compatibility }, bind] = useForm({ compatibility: own });
  const options = Object.keys(compatibilities).map((name) => [name, name]);
  const done = () => tell(`The compatibility of ${label(subject)} is changed.`);
  return html`
    <${ActionDialog} title="Compatibility of ${label(subject)}" verb="Change" build=${() => setCompatibility(subject, compatibility)} done=${done}>
      <${Field} label="Compatibility" options=${options} ...${bind('compatibility')} />
      <p class="dim">${compatibilities[compatibility]} Existing versions are not checked.</p>
    <//>`;
}

/** Without a version it deletes all. @param {{subject: string, version?: number, permanent: boolean}} props */
export function DeleteSchema({ subject, version, permanent }) {
  const what = version ? `version ${version} of ${label(subject)}` : `all versions of ${label(subject)}`;
  const done = (/** @type {{versions: number[]}} */ { versions }) => {
    if (permanent) go(href(['schemas']), { replace: true });
    tell(`Deleted ${count(versions.length, 'version')} of ${label(subject)}${permanent ? ' permanently' : ''}.`);
  };
  const effect = permanent
    ? html`<${Notice} tone="critical" title="This cannot be undone">Messages that were written with it can never be decoded again.<//>`
    : html`<${Notice} tone="warning" title="Stored messages stay readable">A deleted version no longer counts for compatibility or for sending.<//>`;
  return html`
    <${ActionDialog} title="Delete ${what}" verb=${permanent ? 'Delete permanently' : 'Delete'} confirm=${subject}
      build=${() => deleteSchema(subject, version, permanent)} done=${done} reword=${rewordProtection}>${effect}<//>`;
}
