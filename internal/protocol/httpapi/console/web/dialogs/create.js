import { createGroup, createStream, createTopic } from '../api/actions.js';
import { go, href, streamPath } from '../lib/address.js';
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
  return html`<${Create} title="New group of ${label(topic.name)}" below=${['groups']} build=${build} />`;
}

export const compactions = [
  ['', 'Off'],
  ['true', 'Keep only the last message of each key'],
];

export function NewTopic({ stream }) {
  const [{ partitions, expiry, size, compaction }, bind] = useForm({ partitions: '1', expiry: '', size: '', compaction: '' });
  const options = { expiry: expiry.trim(), size: size.trim(), compaction };
  const build = (name) => createTopic(stream, { name, partitions: parseWhole(partitions, 'a number of partitions'), ...options });
  return html`
    <${Create} title="New topic in ${label(stream.name)}" below=${[...streamPath(stream), 'topics']} build=${build}>
      <div class="row">
        <${Field} label="Partitions" inputmode="numeric" ...${bind('partitions')} />
        <${Field} label="Keep messages for" placeholder="optional, as 7 days" ...${bind('expiry')} />
        <${Field} label="Keep at most" placeholder="optional, as 10 GiB" ...${bind('size')} />
      </div>
      <${Field} label="Compaction" options=${compactions} ...${bind('compaction')} />
    <//>`;
}
