import { listGroups } from '../api/actions.js';
import { go, groupPath, here, href, topicOf, topicPath } from '../lib/address.js';
import { label, number } from '../lib/format.js';
import { topicTitle } from '../lib/topic.js';
import { html } from '../lib/view.js';
import { Age, Curve } from '../ui/charts.js';
import { Select } from '../ui/controls.js';
import { Heading, listed } from '../ui/layout.js';
import { Listing, RowLink } from '../ui/table.js';

const topicsShown = 3;

// These two take a group, one of its topics or one of its partitions.
export function lagOf({ lag, lag_at_most, lag_partial }) {
  if (lag === undefined) return 'unknown';
  if (lag_partial) return `${lag_at_most ? 'about' : 'at least'} ${number(lag)}`;
  return `${lag_at_most ? 'at most ' : ''}${number(lag)}`;
}
export const ageOf = ({ oldest_unread }) => (oldest_unread ? html`<${Age} since=${oldest_unread} />` : '–');

/** The lag of a group in one topic has a curve of its own. */
export function LagCurve({ group, large }) {
  const id = JSON.stringify([group.name, group.stream, group.topic]);
  return group.lag !== undefined && html`<${Curve} id=${id} value=${group.lag} large=${large} />`;
}

/** topic is one of the topics of a group. */
export function TopicLink({ topic, ...rest }) {
  return html`<a href=${href(topicPath(topicOf(topic)))} ...${rest}>${label(topicTitle({ ...topicOf(topic), full_name: topic.name }))}</a>`;
}

function topicLinks({ topics = [] }) {
  const links = topics.slice(0, topicsShown).map((topic) => html`<${TopicLink} class="dim" topic=${topic} />`);
  return html`<span class="dim">${listed(links)}${topics.length > topicsShown && ` and ${number(topics.length - topicsShown)} more`}</span>`;
}

function members({ state, member_count, lag }) {
  if (member_count === 0 && lag > 0) return html`<span class="badge">none</span>`;
  return html`${state === 'rebalancing' && html`<span class="badge warning">rebalancing</span> `}${number(member_count)}`;
}

export const groupColumns = {
  name: [
    'Group',
    (group) => html`<${RowLink} to=${href(groupPath(group))} name=${group.name} /><div class="narrow">${topicLinks(group)}</div>`,
    'name',
  ],
  topics: ['Topics', topicLinks, 'name wide'],
  members: ['Members', members, 'num wide'],
  curve: ['Trend', (group) => html`<${LagCurve} group=${group} />`, 'wide'],
  lag: ['Lag', lagOf, 'num'],
  age: [html`Oldest<span class="wide"> unread</span>`, ageOf, 'num'],
};

const orders = Object.entries({ '': 'By name', lag: 'By lag' });

/** All groups, or those of a topic with their lag in that topic. */
export function GroupList({ topic, sort = '', children }) {
  const columns = Object.values(groupColumns).filter((column) => !topic || column !== groupColumns.topics);
  return html`
    <${Listing} of="groups" action=${listGroups(topic, sort)} columns=${columns}
      empty="No consumer groups to show. The members of a group share the partitions of its topics.">
      <${Select} aria-label="Order" options=${orders} value=${sort} onInput=${(e) => go(here({ sort: e.target.value, cursor: undefined }))} />
      ${children}
    <//>`;
}

export const GroupsPage = ({ query }) => html`<${Heading} title="Consumer groups" /><${GroupList} sort=${query.sort} />`;
