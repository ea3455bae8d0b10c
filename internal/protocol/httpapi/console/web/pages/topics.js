import { listTopics, withQuery } from '../api/actions.js';
import { useTicks } from '../api/changes.js';
import { NewTopic } from '../dialogs/create.js';
import { address, href, topicPath } from '../lib/address.js';
import { number, perSecond, size } from '../lib/format.js';
import { needed } from '../lib/roles.js';
import { useStore } from '../lib/store.js';
import { retentionText, topicMarks, topicTitle } from '../lib/topic.js';
import { html } from '../lib/view.js';
import { Button } from '../ui/controls.js';
import { opens } from '../ui/dialog.js';
import { Heading, Marks } from '../ui/layout.js';
import { Listing, RowLink, SortLink } from '../ui/table.js';

/** A rate falls after the last send, which is no change that the server reports. */
function Rate({ topic: { rate } }) {
  useTicks(rate?.messages !== 0);
  return html`<span class=${rate?.messages ? undefined : 'dim'} title=${rate && `${size(rate.bytes)} / s`}>${perSecond(rate?.messages)}</span>`;
}

function Name({ topic }) {
  return html`<${RowLink} to=${href(topicPath(topic))} name=${topicTitle(topic)} /><${Marks} marks=${topicMarks(topic)} />`;
}

const columns = [
  [html`<${SortLink} name="Topic" />`, (topic) => html`<${Name} topic=${topic} />`, 'name'],
  ['Retention', (topic) => retentionText(topic.retention), 'dim wide'],
  ['Partitions', (topic) => number(topic.partition_count), 'num wide'],
  ['Groups', (topic) => number(topic.group_count), 'num wide'],
  ['Messages', (topic) => (topic.catching_up ? '' : number(topic.message_count)), 'num wide'],
  [html`<${SortLink} name="Size" by="size" />`, (topic) => (topic.catching_up ? 'catching up' : size(topic.size)), 'num'],
  [html`<${SortLink} name="Rate" by="rate" />`, (topic) => html`<${Rate} topic=${topic} />`, 'num'],
];

/** The topics of a stream, or of all. */
export function TopicList({ stream }) {
  const action = withQuery(listTopics(stream), { sort: useStore(address).query.sort ?? (stream ? undefined : 'full_name') });
  return html`<${Listing} of="topics" action=${action} kinds=${['metadata', 'messages', 'tick']} columns=${columns} empty="No topics to show." />`;
}

export const TopicsPage = ({ can }) => html`
  <${Heading} title="Topics">
    <${Button} class="primary" icon="plus" may=${can.create_topic} right=${needed.creator} onClick=${opens(NewTopic)}>New topic<//>
  <//>
  <${TopicList} />`;
