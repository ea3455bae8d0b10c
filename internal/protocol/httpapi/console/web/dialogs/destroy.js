// Actions that cannot be undone. They name what is lost as of now, and want the name typed.

import { get, listTopics, purge, remove, withQuery } from '../api/actions.js';
import { useData } from '../api/changes.js';
import { go, href } from '../lib/address.js';
import { contents, count, label } from '../lib/format.js';
import { needed } from '../lib/roles.js';
import { joinName, liftProtection, rewordProtection, topicTitle } from '../lib/topic.js';
import { html } from '../lib/view.js';
import { Button } from '../ui/controls.js';
import { ActionDialog, opens } from '../ui/dialog.js';
import { Notice, tell } from '../ui/notice.js';
import { pageSize } from '../ui/table.js';

const messages = (thing) => `${contents(thing)[0]} (${contents(thing)[1]})`;

const losses = {
  stream: (stream) => `${count(stream.topic_count, 'topic')} with ${messages(stream)}, and all their groups and offsets.`,
  topic: (topic) => `${messages(topic)} in ${count(topic.partition_count, 'partition')}, ${count(topic.group_count, 'group')}, and all offsets.`,
  group: () => 'the offsets of the group in this topic. The messages stay.',
};

const names = {
  stream: (stream) => stream.name,
  topic: (topic) => joinName(topic.stream, topic.name),
  group: (group) => `${group.name} in ${joinName(group.stream, group.topic)}`,
};

const stopFirst = 'Stop its consumers first: they would create the group again, and lose their place.';

/** A member may join after the dialog has last asked. */
const reword = (error) =>
  error.codeName === 'group_has_members' ? { message: 'The group has members, so nothing is deleted', next: stopFirst } : rewordProtection(error);

function Destroy({ verb, kind, thing, action, loss, done }) {
  const { data = thing } = useData(get(kind, thing));
  const fullName = label(names[kind](thing));
  const isRunning = data.member_count > 0;
  const running =
    isRunning &&
    html`
    <${Notice} tone="warning" title="The group has ${count(data.member_count, 'member')}, so it cannot be deleted">${stopFirst}<//>`;
  return html`
    <${ActionDialog} title="${verb} ${fullName}" verb="${verb} ${kind}" confirm=${thing.name} ready=${!isRunning} build=${() => action(kind, thing)}
      done=${done} reword=${reword}>
      ${isRunning ? running : html`<${Notice} tone="critical" title="This cannot be undone">You lose ${loss(data)}<//>`}
    <//>`;
}

/** stays says that a group has other topics, in which it remains. */
export function Delete({ kind, thing, stays }) {
  const done = () => {
    if (stays) return tell(`The group ${label(thing.name)} is deleted in ${label(thing.topic)}, and stays in its other topics.`);
    go(href([`${kind}s`]), { replace: true });
    tell(`The ${kind} ${label(thing.name)} is deleted.`);
  };
  return html`<${Destroy} verb="Delete" kind=${kind} thing=${thing} action=${remove} loss=${losses[kind]} done=${done} />`;
}

function Purge({ kind, thing }) {
  const loss = (current) => `${messages(current)} and the offsets of consumers. The ${kind} stays, and offsets begin at 0 again.`;
  const done = () => tell(`The ${kind} ${label(thing.name)} is purged.`);
  return html`<${Destroy} verb="Purge" kind=${kind} thing=${thing} action=${purge} loss=${loss} done=${done} />`;
}

/** For a stream or a topic. */
export function DestroyButtons({ kind, thing }) {
  // This is the page that the stream shows anyway. The server refuses for a protected topic beyond it.
  const ofStream = useData(kind === 'stream' ? withQuery(listTopics(thing), { limit: pageSize }) : undefined, ['metadata']);
  const guarded = kind === 'stream' ? !ofStream.stale && ofStream.data?.topics.find((topic) => topic.protected) : thing.protected && thing;
  const barred = guarded ? `${label(topicTitle(guarded))} is protected. ${liftProtection}.` : undefined;
  const button = ([text, dialog]) => html`
    <${Button} class="critical toned" may=${thing.can.manage} right=${kind === 'stream' ? needed.streamAdmin : needed.topicAdmin}
      barred=${barred} onClick=${opens(dialog, { kind, thing })}>${text}…<//>`;
  return Object.entries({ Purge, Delete }).map(button);
}
