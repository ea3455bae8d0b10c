// @ts-check
// The permissions of a user on everything, on a stream or on a topic.
/** @import {FieldEvent, Grant, Right, Target, TopicRow, User} from '../api/types.js' */
import { listStreams, withQuery } from '../api/actions.js';
import { useData } from '../api/changes.js';
import { getUser, listRights, rightsOn, setRights } from '../api/users.js';
import { label } from '../lib/format.js';
import { scopeOf, targetText } from '../lib/grant.js';
import { splitName } from '../lib/topic.js';
import { html, useState } from '../lib/view.js';
import { Field, SuggestingField, useForm } from '../ui/controls.js';
import { ActionDialog } from '../ui/dialog.js';
import { Loaded, tell } from '../ui/notice.js';
import { TopicField, useTopics } from '../ui/topic-field.js';

const scopes = Object.entries({ topic: 'A topic', stream: 'A stream and its topics', server: 'Everything' });

/**
 * Returns undefined while the name is incomplete. Who manages users may see no topics, so a full name need not be listed.
 * @type {(scope: string, name: string, topics: TopicRow[]) => Target | undefined}
 */
function targetOf(scope, name, topics) {
  if (scope === 'server') return {};
  if (scope === 'stream') return name ? { stream: name } : undefined;
  const listed = topics.find((one) => one.full_name === name);
  const { stream, name: topic } = listed ?? splitName(name);
  return name ? { stream, topic } : undefined;
}

/** @param {{value: string}} props The other properties are those of a Field. */
function StreamField(props) {
  /** @type {{data?: {streams: {name: string}[]}, stale: boolean}} */
  const { data } = useData(withQuery(listStreams, { q: props.value.trim() }), ['metadata']);
  return html`<${SuggestingField} label="Stream" suggestions=${data?.streams.map((stream) => stream.name) ?? []} ...${props} />`;
}

/** @param {{rights: Right[], held: string[], onChange: (name: string, to: boolean) => void}} props */
function Choices({ rights, held, onChange }) {
  const choice = (/** @type {Right} */ { name, description }) => html`
    <label key=${name}>
      <input type="checkbox" checked=${held.includes(name)} onChange=${(/** @type {FieldEvent} */ event) => onChange(name, event.target.checked)} />
      <span><code>${name}</code> <span class="dim">${description}</span></span>
    </label>`;
  return html`<div class="choices" role="group" aria-label="Permissions">${rights.map(choice)}</div>`;
}

/** @param {{user: User, grant?: Grant}} props Without a grant, the dialog asks for the target. */
export function ChangeRights({ user: opened, grant }) {
  // Only the clicks are kept here, so that the request does not undo what others change meanwhile.
  /** @type {{data?: User, stale: boolean}} */
  const { data: user = opened } = useData(getUser(opened), ['metadata']);
  const [clicked, setClicked] = useState({});
  const [values, bind] = useForm({ scope: grant ? scopeOf(grant) : 'topic', stream: '', topic: '' });
  const topics = useTopics(!grant && values.scope === 'topic' ? values.topic.trim() : undefined);
  const target = grant ?? targetOf(values.scope, values[values.scope]?.trim(), topics);
  /** @type {{data?: {rights: Right[]}, stale: boolean}} */
  const known = useData(listRights, []);
  const rights = known.data?.rights.filter((right) => right.on.includes(values.scope)) ?? [];
  const before = target ? rightsOn(user, target) : [];
  const held = rights.map((right) => right.name).filter((name) => clicked[name] ?? before.includes(name));
  const changed = rights.some(({ name }) => held.includes(name) !== before.includes(name));
  const build = () => {
    if (!target) throw new Error(values.scope === 'stream' ? 'Name a stream.' : 'Name a topic, as in shop.orders.');
    if (!changed) throw new Error('Nothing is changed yet.');
    return setRights(user, target, held);
  };
  const choose = (/** @type {string} */ name, /** @type {boolean} */ to) => setClicked({ ...clicked, [name]: to });
  const done = () => tell(`The permissions of ${label(user.name)} are changed.${user.acls ? ' Its ACLs still apply.' : ''}`);
  const chooser = html`
    <div class="row">
      <${Field} label="On" options=${scopes} ...${bind('scope')} />
      ${values.scope === 'stream' && html`<${StreamField} ...${bind('stream')} />`}
      ${values.scope === 'topic' && html`<${TopicField} label="Topic" placeholder="as shop.orders" topics=${topics} ...${bind('topic')} />`}
    </div>`;
  return html`
    <${ActionDialog} title="Permissions of ${label(user.name)}" verb="Save" ready=${changed} build=${build} done=${done}>
      ${grant ? html`<p>On <strong>${label(targetText(grant))}</strong>:</p>` : chooser}
      <${Loaded} result=${known}>${() => html`<${Choices} rights=${rights} held=${held} onChange=${choose} />`}<//>
    <//>`;
}
