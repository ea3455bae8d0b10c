// @ts-check
// Changes of a topic that exists.
/** @import {Topic} from '../api/types.js' */
import { addPartitions, setTopicConfigs, setTopicOptions } from '../api/actions.js';
import { count, label, parseWhole } from '../lib/format.js';
import { topicTitle } from '../lib/topic.js';
import { html } from '../lib/view.js';
import { Field, useForm } from '../ui/controls.js';
import { ActionDialog } from '../ui/dialog.js';
import { Notice, tell } from '../ui/notice.js';
import { compactions } from './create.js';

/** @type {Record<string, object>} */
const mainFields = {
  message_expiry: { label: 'Keep messages for', placeholder: 'unlimited, or as 7 days' },
  max_topic_size: { label: 'Keep at most', placeholder: 'unlimited, or as 10 GiB' },
  compaction: { label: 'Compaction', options: compactions.map(([value, text]) => [value || 'false', text]) },
};

/** @param {{topic: Topic}} props */
export function ChangeOptions({ topic }) {
  /** @type {Record<string, string>} */
  const before = { ...Object.fromEntries(topic.changeable_options.map((key) => [key, ''])), compaction: 'false', ...topic.options };
  const [values, bind] = useForm(before);
  const typed = (/** @type {string} */ key) => values[key].trim() || (key in mainFields ? 'unlimited' : before[key]);
  const changed = topic.changeable_options.filter((key) => typed(key) !== before[key]);
  const build = () => {
    if (changed.length === 0) throw new Error('Nothing is changed yet.');
    return setTopicOptions(topic, Object.fromEntries(changed.map((key) => [key, typed(key)])));
  };
  const mayDelete = changed.some((key) => key in mainFields && !['unlimited', 'false'].includes(typed(key)));
  const field = (/** @type {string} */ key) => html`<${Field} label=${key} placeholder="default" ...${mainFields[key]} ...${bind(key)} />`;
  const done = () => tell(`The options of ${label(topicTitle(topic))} are changed.`);
  return html`
    <${ActionDialog} title="Options of ${label(topicTitle(topic))}" verb="Save" ready=${changed.length > 0} build=${build} done=${done}>
      <div class="row">${['message_expiry', 'max_topic_size'].map(field)}</div>
      ${field('compaction')}
      <details>
        <summary>More options</summary>
        <div class="fields">${topic.changeable_options.filter((key) => !(key in mainFields)).map(field)}</div>
      </details>
      ${mayDelete && html`<${Notice} tone="warning" title="This applies to stored messages too">Those that the new options do not keep are deleted for good.<//>`}
    <//>`;
}

/** @param {{topic: Topic}} props */
export function ChangeConfigs({ topic }) {
  const stored = (/** @type {string} */ name) => topic.kafka_configs?.find((config) => config.name === name)?.value ?? '';
  const [values, bind] = useForm(Object.fromEntries(topic.changeable_configs.map(({ name }) => [name, stored(name)])));
  const changed = Object.keys(values).filter((name) => values[name].trim() !== stored(name));
  const build = () => {
    if (changed.length === 0) throw new Error('Nothing is changed yet.');
    return setTopicConfigs(topic, Object.fromEntries(changed.map((name) => [name, values[name].trim()])));
  };
  const mayDelete = changed.some((name) => /^(retention\.|cleanup\.policy|keep\.unread)/.test(name));
  const field = (/** @type {{name: string, effect: string}} */ { name, effect }) =>
    html`<${Field} label=${name} title=${effect} placeholder="default" ...${bind(name)} />`;
  const setFirst = [...topic.changeable_configs].sort((a, b) => Number(!stored(a.name)) - Number(!stored(b.name)));
  const done = () => tell(`The configs of ${label(topicTitle(topic))} are changed.`);
  return html`
    <${ActionDialog} title="Kafka's configs of ${label(topicTitle(topic))}" verb="Save" ready=${changed.length > 0} build=${build} done=${done}>
      <p class="dim">Ages and sizes may have units, as 7 days or 10 MiB. An empty field has the default.</p>
      <div class="fields">${setFirst.map(field)}</div>
      ${mayDelete && html`<${Notice} tone="warning" title="This applies to stored messages too">Those that the new configs do not keep are deleted for good.<//>`}
    <//>`;
}

/** @param {{topic: Topic}} props */
export function AddPartitions({ topic }) {
  const [values, bind] = useForm({ count: '1' });
  const build = () => addPartitions(topic, parseWhole(values.count, 'a number of partitions'));
  const done = () => tell(`The partitions are added to ${label(topicTitle(topic))}.`);
  return html`
    <${ActionDialog} title="Add partitions to ${label(topicTitle(topic))}" verb="Add" build=${build} done=${done}>
      <${Field} label="Partitions to add" inputmode="numeric" ...${bind('count')} />
      <p>
        The topic has ${count(topic.partition_count, 'partition')}. Stored messages stay where they are. Later messages of a key may go to
        another partition, so consumers may read them before its earlier ones.
      </p>
    <//>`;
}
