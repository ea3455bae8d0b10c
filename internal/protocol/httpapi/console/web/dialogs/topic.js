// @ts-check
// Changes of a topic that exists.
/** @import {Setting, Topic} from '../api/types.js' */
import { addPartitions, changeTopic } from '../api/actions.js';
import { count, label, parseWhole } from '../lib/format.js';
import { isConfig, keepUnreadHint, rewordProtection, topicTitle, withUnit } from '../lib/topic.js';
import { html } from '../lib/view.js';
import { Field, Switch, useForm } from '../ui/controls.js';
import { ActionDialog } from '../ui/dialog.js';
import { tell } from '../ui/notice.js';
import { compactions } from './create.js';

/** @typedef {{age: string, size: string, compaction: string, keepUnread: boolean, isProtected: boolean}} MainFields */

// The fields at the top of the dialog stand for these, and for the limit of size that the topic has.
const mainSettings = ['message_expiry', 'retention.ms', 'cleanup.policy', 'keep.unread', 'protected'];

/**
 * The settings that make a topic what those fields show.
 * @param {MainFields} before
 * @param {MainFields} after
 * @param {string} sizeName
 */
function mainChanges(before, after, sizeName) {
  const policyOf = (/** @type {MainFields} */ { age, size, compaction }) => (!compaction ? 'delete' : age || size ? 'compact,delete' : 'compact');
  const [was, policy] = [policyOf(before), policyOf(after)];
  // A policy that deletes again would wake the limits that are stored without effect, and that the fields do not show.
  const wakes = was === 'compact' && policy !== was;
  return {
    ...(wakes && !after.size && { 'retention.bytes': 'unlimited' }),
    ...((wakes || after.age !== before.age) && { 'retention.ms': withUnit(after.age) || 'unlimited' }),
    ...(after.size !== before.size && { [sizeName]: after.size || 'unlimited' }),
    ...(policy !== was && { 'cleanup.policy': policy }),
    ...(after.keepUnread !== before.keepUnread && { 'keep.unread': String(after.keepUnread) }),
    ...(after.isProtected !== before.isProtected && { protected: String(after.isProtected) }),
  };
}

/**
 * Leaves out the code of a refusal, and the advice that is for programs.
 * @param {{message: string, next?: string}} error
 */
const reword = ({ message, next = '' }) =>
  rewordProtection({ message: message.replace(/^options: \w+ \(\d+\): /, ''), next: /unused_settings|galgo options/.test(next) ? '' : next });

/** @param {{topic: Topic}} props */
export function ChangeSettings({ topic }) {
  const all = [...topic.settings, ...(topic.unused_settings ?? [])];
  const inEffect = (/** @type {string[]} */ ...names) =>
    all.find(({ name, value, has_effect }) => names.includes(name) && has_effect && value !== 'unlimited')?.value ?? '';
  const sizeName = inEffect('retention.bytes') ? 'retention.bytes' : 'max_topic_size';
  const others = all.filter(({ name, changeable }) => changeable && name !== sizeName && !mainSettings.includes(name));
  const before = {
    age: inEffect('message_expiry', 'retention.ms'),
    size: inEffect(sizeName),
    compaction: topic.retention.compaction ? 'true' : '',
    keepUnread: all.some(({ name, value }) => name === 'keep.unread' && value === 'true'),
    isProtected: Boolean(topic.protected),
  };
  const own = Object.fromEntries(others.map(({ name, value, origin }) => [name, origin === 'topic' ? value : '']));
  const [main, bindMain] = useForm(before);
  const [values, bind] = useForm(own);
  const after = { ...main, age: main.age.trim(), size: main.size.trim() };
  const edited = others.filter(({ name }) => values[name].trim() !== own[name]);
  const ready = edited.length > 0 || JSON.stringify(after) !== JSON.stringify(before);
  const build = () => {
    if (!ready) throw new Error('Nothing is changed yet.');
    const more = edited.map(({ name, default: byDefault }) => [name, values[name].trim() || (isConfig(name) ? 'default' : byDefault)]);
    return changeTopic(topic, { ...mainChanges(before, after, sizeName), ...Object.fromEntries(more) });
  };
  const field = (/** @type {Setting} */ setting) =>
    html`<${Field} label=${setting.name} title=${setting.description} placeholder=${setting.origin !== 'topic' ? setting.value : isConfig(setting.name) ? 'default' : setting.default} ...${bind(setting.name)} />`;
  const done = () => tell(`The settings of ${label(topicTitle(topic))} are changed.`);
  return html`
    <${ActionDialog} title="Settings of ${label(topicTitle(topic))}" verb="Save" ready=${ready} build=${build} done=${done} reword=${reword}
      confirmLoss=${topic.name}>
      <div class="row">
        <${Field} label="Keep messages for" placeholder="unlimited, or as 7 days" ...${bindMain('age')} />
        <${Field} label=${sizeName === 'max_topic_size' ? 'Keep at most' : 'Keep in each partition'} placeholder="unlimited, or as 10 GiB" ...${bindMain('size')} />
      </div>
      <${Switch} label="Keep unread messages" hint=${keepUnreadHint} ...${bindMain('keepUnread')} />
      <${Field} label="Compaction" options=${compactions} ...${bindMain('compaction')} />
      <${Switch} label="Protected" hint="Nobody can delete or purge the topic, or make it keep less, until this is off." ...${bindMain('isProtected')} />
      <details>
        <summary>More settings</summary>
        <p class="dim">Ages and sizes may have units. An empty field has the default.</p>
        <div class="fields">${others.map(field)}</div>
      </details>
      <p class="dim">If this would delete stored messages, Save says how many, and asks first.</p>
    <//>`;
}

/** @param {{topic: Topic}} props */
export function AddPartitions({ topic }) {
  const [values, bind] = useForm({ count: '1' });
  const build = () => addPartitions(topic, parseWhole(values.count, 'a number of partitions'));
  const done = () => tell(`The partitions are added to ${label(topicTitle(topic))}.`);
  return html`
    <${ActionDialog} title="Add partitions to ${label(topicTitle(topic))}" verb="Add" build=${build} done=${done} reword=${reword}
      confirmLoss=${topic.name}>
      <${Field} label="Partitions to add" inputmode="numeric" ...${bind('count')} />
      <p>
        The topic has ${count(topic.partition_count, 'partition')}. Stored messages stay where they are. Later messages of a key may go to
        another partition, so consumers may read them before its earlier ones.
      </p>
    <//>`;
}
