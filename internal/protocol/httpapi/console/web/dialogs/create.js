import { createGroup, createStream, createTopic } from '../api/actions.js';
import { go, href, streamPath, topicPath } from '../lib/address.js';
import { label, parseWhole } from '../lib/format.js';
import { html } from '../lib/view.js';
import { Field, useForm } from '../ui/controls.js';
import { ActionDialog } from '../ui/dialog.js';

/** Asks for a name, and opens the new thing, which lies below the path. */
function Create({ title, below, build, children }) {
  const [values, bind] = useForm({ name: '' });
  return html`
    <${ActionDialog} title=${title} verb="Create" build=${() => build(values.name.trim())} done=${({ name }) => go(href([...below, name]))}>
      <${Field} label="Name" required ...${bind('name')} />
      ${children}
    <//>`;
}

export const NewStream = () => html`<${Create} title="New stream" below=${['streams']} build=${createStream} />`;

export function NewGroup({ topic }) {
  const build = (name) => createGroup(topic, name);
  return html`<${Create} title="New group of ${label(topic.name)}" below=${[...topicPath(topic), 'groups']} build=${build} />`;
}

export function NewTopic({ stream }) {
  const [{ partitions, expiry, size }, bind] = useForm({ partitions: '1', expiry: '', size: '' });
  const build = (name) =>
    createTopic(stream, { name, partitions: parseWhole(partitions, 'a number of partitions'), expiry: expiry.trim(), size: size.trim() });
  return html`
    <${Create} title="New topic in ${label(stream.name)}" below=${[...streamPath(stream), 'topics']} build=${build}>
      <div class="row">
        <${Field} label="Partitions" inputmode="numeric" ...${bind('partitions')} />
        <${Field} label="Keep messages for" placeholder="optional, as 7 days" ...${bind('expiry')} />
        <${Field} label="Keep at most" placeholder="optional, as 10 GiB" ...${bind('size')} />
      </div>
    <//>`;
}
