// @ts-check
/** @import {Column, PageProps, TopicName} from '../api/types.js' */
/** @import {Reference, Schema, Subject, SubjectRights, TopicSchemas, Version} from '../api/schemas.js' */

import { useData } from '../api/changes.js';
import { getConfig, getVersion, listSubjects, listVersions, topicSchemas } from '../api/schemas.js';
import { DeleteSchema, RegisterSchema, SetCompatibility } from '../dialogs/schema.js';
import { go, here, href } from '../lib/address.js';
import { label, localTime, number } from '../lib/format.js';
import { needed } from '../lib/roles.js';
import { html } from '../lib/view.js';
import { Button, Copy, Select } from '../ui/controls.js';
import { opens, ShowCommand } from '../ui/dialog.js';
import { Card, Facts, Heading } from '../ui/layout.js';
import { Loaded, ReadFailure } from '../ui/notice.js';
import { SchemaText, typeNames } from '../ui/schema.js';
import { Listing, RowLink, Table } from '../ui/table.js';

const kinds = ['metadata'];

/** @param {Version} version */
const deletion = ({ deleted }) => deleted && html` <span class="badge warning">deleted</span>`;

/** @param {{may: boolean, subject?: string, from?: Schema, classes?: string}} props */
const Register = ({ may, subject, from, classes = 'primary' }) => html`
  <${Button} class=${classes} icon="plus" may=${may} right=${needed.registrar} onClick=${opens(RegisterSchema, { subject, from })}>Register…<//>`;

/** @param {PageProps} props */
export function SchemasPage({ can }) {
  /** @type {Column<Subject>[]} */
  const columns = [
    ['Subject', (s) => html`<${RowLink} to=${href(['schemas', s.subject])} name=${s.subject} />${deletion(s)}`, 'wraps'],
    ['Type', (s) => typeNames[s.type]],
    ['Compatibility', (s) => s.compatibility, 'wide'],
    ['Mode', (s) => s.mode, 'wide'],
    ['Versions', (s) => number(s.version_count), 'num'],
    ['Latest id', (s) => s.id, 'num wide'],
  ];
  const empty = 'No subjects that you may read. Serializers register their schemas by themselves.';
  return html`
    <${Heading} title="Schemas"><${Register} may=${can.register_schema} /><//>
    <${Listing} of="subjects" action=${listSubjects} kinds=${kinds} columns=${columns} empty=${empty} />`;
}

/** A reference is in the context of its schema, unless it names one. @type {(schema: Schema, reference: Reference) => unknown[]} */
function referenceFact(schema, { name, subject, version }) {
  const context = subject.startsWith(':.') ? '' : (/^:\.[^:]*:/.exec(schema.subject)?.[0] ?? '');
  return [
    'refers to',
    html`${label(name)}: <a href=${href(['schemas', context + subject], { version })}>version ${version} of ${label(subject)}</a>`,
  ];
}

/** @param {{schema: Schema, since?: Schema}} props */
function SchemaBody({ schema, since }) {
  const facts = [
    ['type', typeNames[schema.type]],
    ['id', schema.id],
    ['GUID', schema.guid],
    ...(schema.references ?? []).map((one) => referenceFact(schema, one)),
  ];
  return html`<div class="padded stack"><${Facts} pairs=${facts} /><${SchemaText} schema=${schema} since=${since} /></div>`;
}

/** @param {{schema: Schema, versions: Version[], can?: SubjectRights, since?: string}} props */
function VersionCard({ schema, versions, can, since = String(versions.findLast((v) => v.version < schema.version)?.version ?? 'none') }) {
  const other = useData(since === 'none' ? undefined : getVersion(schema.subject, since), kinds);
  const options = [
    ['none', 'No comparison'],
    ...versions.filter((v) => v.version !== schema.version).map((v) => [String(v.version), `Changes from version ${v.version}`]),
  ];
  const choose = (/** @type {{target: HTMLSelectElement}} */ event) => go(here({ since: event.target.value }), { replace: true });
  const deleting = opens(DeleteSchema, { subject: schema.subject, version: schema.version, permanent: Boolean(schema.deleted) });
  const tools = html`
    ${options.length > 1 && html`<${Select} aria-label="Compare with" options=${options} value=${since} onInput=${choose} />`}
    <${Copy} text=${schema.schema} name="Copy the schema" /><${ShowCommand} action=${getVersion(schema.subject, schema.version)} />`;
  return html`
    <${Card} title="Version ${schema.version}${schema.deleted ? ', deleted' : ''}" tools=${tools}>
      ${!other.stale && html`<${ReadFailure} error=${other.error} />`}
      <${SchemaBody} schema=${schema} since=${other.stale ? undefined : other.data} />
      ${can && html`<div class="padded"><${Button} class="critical toned" may=${can.delete} right=${needed.subjectAdmin} onClick=${deleting}>Delete version…<//></div>`}
    <//>`;
}

/** @param {{versions: Version[], cursor?: string}} props */
function Versions({ versions, cursor }) {
  /** @type {Column<Version>[]} */
  const columns = [
    ['Version', (v) => html`<${RowLink} to=${here({ version: v.version, since: undefined })} name=${String(v.version)} />${deletion(v)}`],
    ['Id', (v) => v.id, 'num'],
    ['Registered', (v) => localTime(v.created_at).slice(0, 19), 'num'],
  ];
  const later = cursor && html`<a href=${here({ cursor, version: undefined, since: undefined })}>Later versions</a>`;
  return html`<${Card} title="Versions" tools=${later}><${Table} columns=${columns} rows=${versions.toReversed()} /><//>`;
}

/** @param {PageProps} props */
export function SubjectPage({ path: [, subject], query }) {
  const list = useData(listVersions(subject, query.cursor), kinds);
  /** @type {Version[]} */
  const versions = list.data?.versions ?? [];
  const wanted = query.version ?? (versions.findLast((v) => !v.deleted) ?? versions.at(-1))?.version;
  const shown = useData(wanted && getVersion(subject, wanted), kinds);
  const { own, effective: config, can } = useData(getConfig(subject), kinds).data ?? {};
  const permanent = !query.cursor && !list.data?.cursor && versions.every((v) => v.deleted);
  const card = (/** @type {Schema} */ schema) => html`<${VersionCard} schema=${schema} versions=${versions} can=${can} since=${query.since} />`;
  const right = needed.subjectAdmin;
  const buttons = () => html`
    <${Register} may=${can.register} subject=${subject} from=${shown.stale ? undefined : shown.data} />
    <${Button} may=${can.configure} right=${right} onClick=${opens(SetCompatibility, { subject, own: own?.compatibility })}>Compatibility…<//>
    ${versions.length > 0 && html`<${Button} class="critical toned" may=${can.delete} right=${right} onClick=${opens(DeleteSchema, { subject, permanent })}>Delete…<//>`}`;
  return html`
    <${Heading} title=${subject} above=${[['Schemas', '#/schemas']]} note=${config && [`compatibility: ${config.compatibility}`, `mode: ${config.mode}`]}>
      ${can && buttons()}
    <//>
    <div class="halves">
      ${wanted && html`<${Loaded} result=${shown}>${card}<//>`}
      <${Loaded} result=${list}>${Versions}<//>
    </div>`;
}

/** @param {{subject: string}} props */
function RegisterFirst({ subject }) {
  const can = useData(getConfig(subject), kinds).data?.can;
  return can && html`<${Register} classes="" may=${can.register} subject=${subject} />`;
}

/** The tab of a topic. @param {{topic: TopicName}} props */
export function SchemasOfTopic({ topic }) {
  /** @type {(title: string, schema?: Schema) => unknown} */
  const card = (title, schema) => {
    const link = schema && html`<a href=${href(['schemas', schema.subject])}>Version ${schema.version} of ${label(schema.subject)}</a>`;
    const add = html`<${RegisterFirst} subject="${topic.full_name}-${title.toLowerCase()}" />`;
    const none = html`<p class="empty">No schema that you may read.</p>`;
    return html`<${Card} title=${title} tools=${link ?? add}>${schema ? html`<${SchemaBody} schema=${schema} />` : none}<//>`;
  };
  const both = (/** @type {TopicSchemas} */ { key, value }) => html`<div class="halves">${card('Value', value)}${card('Key', key)}</div>`;
  return html`<${Loaded} result=${useData(topicSchemas(topic), kinds)}>${both}<//>`;
}
