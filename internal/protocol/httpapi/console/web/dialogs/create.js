import { createGroup, createStream, createTopic } from '../api/actions.js';
import { go, groupPath, href, streamPath, topicPath } from '../lib/address.js';
import { label, parseWhole } from '../lib/format.js';
import { keepUnreadHint, splitName, topicTitle, withUnit } from '../lib/topic.js';
import { html } from '../lib/view.js';
import { Field, Switch, useForm } from '../ui/controls.js';
import { ActionDialog } from '../ui/dialog.js';

/** Asks for a name, and opens the new thing. */
function Create({ title, pathOf, hint, build, children }) {
  const [values, bind] = useForm({ name: '' });
  const name = values.name.trim();
  return html`
    <${ActionDialog} title=${title} verb="Create" build=${() => build(name)} done=${() => go(href(pathOf({ name })))}>
      <${Field} label="Name" required placeholder=${hint} ...${bind('name')} />
      ${children}
    <//>`;
}

export const NewStream = () => html`<${Create} title="New stream" pathOf=${streamPath} build=${createStream} />`;

export function NewGroup({ topic }) {
  const build = (name) => createGroup(topic, name);
  return html`<${Create} title="New group of ${label(topicTitle(topic))}" pathOf=${groupPath} build=${build} />`;
}

export const compactions = [
  ['', 'Off'],
  ['true', 'Keep only the last message of each key'],
];

const hashes = Object.entries({
  '': "Kafka's, as its Java client",
  librdkafka: "librdkafka's, as confluent-kafka",
  iggy: "Iggy's",
  custom: 'A partitioner of your own',
});

/** Without a stream it asks for a full name. */
export function NewTopic({ stream }) {
  const [{ partitions, expiry, size, ...options }, bind] = useForm({
    partitions: '1',
    expiry: '',
    size: '',
    keepUnread: false,
    compaction: '',
    hash: '',
  });
  const build = (name) =>
    createTopic(stream, {
      name,
      partitions: parseWhole(partitions, 'a number of partitions'),
      expiry: withUnit(expiry.trim()),
      size: size.trim(),
      ...options,
    });
  const pathOf = ({ name }) => topicPath(stream ? { stream: stream.name, name } : splitName(name));
  return html`
    <${Create} title=${stream ? `New topic in ${label(stream.name)}` : 'New topic'} hint=${stream ? '' : 'shop.orders'} pathOf=${pathOf} build=${build}>
      ${!stream && html`<p class="dim">The part before the first dot is the stream, which is created if it is missing. Without a dot it is kafka.</p>`}
      <div class="row">
        <${Field} label="Partitions" inputmode="numeric" ...${bind('partitions')} />
        <${Field} label="Keep messages for" placeholder="optional, as 7 days" ...${bind('expiry')} />
        <${Field} label="Keep at most" placeholder="optional, as 10 GiB" ...${bind('size')} />
      </div>
      <${Switch} label="Keep unread messages" hint=${keepUnreadHint} ...${bind('keepUnread')} />
      <div class="row">
        <${Field} label="Compaction" options=${compactions} ...${bind('compaction')} />
        <${Field} label="Key hash" options=${hashes} ...${bind('hash')} />
      </div>
    <//>`;
}
