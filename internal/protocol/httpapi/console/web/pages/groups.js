import { listGroups } from '../api/actions.js';
import { go, groupPath, here, href, topicOf, topicPath } from '../lib/address.js';
import { label, number } from '../lib/format.js';
import { html } from '../lib/view.js';
import { Age, Curve } from '../ui/charts.js';
import { Select } from '../ui/controls.js';
import { Heading } from '../ui/layout.js';
import { Listing, RowLink } from '../ui/table.js';

// These two take a group or one of its partitions.
export const lagOf = ({ lag }) => (lag === undefined ? 'unknown' : number(lag));
export const ageOf = ({ oldest_unread }) => (oldest_unread ? html`<${Age} since=${oldest_unread} />` : '–');

export function LagCurve({ group, large }) {
  return group.lag !== undefined && html`<${Curve} id=${href(groupPath(group))} value=${group.lag} large=${large} />`;
}

const topicLink = (group) => html`<a class="dim" href=${href(topicPath(topicOf(group)))}>${label(group.stream)} / ${label(group.topic)}</a>`;
const members = (group) => (group.member_count === 0 && group.lag > 0 ? html`<span class="badge">none</span>` : number(group.member_count));

export const groupColumns = {
  name: [
    'Group',
    (group) => html`<${RowLink} to=${href(groupPath(group))} name=${group.name} /><div class="narrow">${topicLink(group)}</div>`,
    'name',
  ],
  topic: ['Topic', topicLink, 'name wide'],
  members: ['Members', members, 'num wide'],
  curve: ['Trend', (group) => html`<${LagCurve} group=${group} />`, 'wide'],
  lag: ['Lag', lagOf, 'num'],
  age: [html`Oldest<span class="wide"> unread</span>`, ageOf, 'num'],
};

const orders = Object.entries({ '': 'By name', lag: 'By lag' });

/** The groups of a topic, or of all. */
export function GroupList({ topic, sort = '', children }) {
  const columns = Object.values(groupColumns).filter((column) => !topic || column !== groupColumns.topic);
  return html`
    <${Listing} of="groups" action=${listGroups(topic, sort)} columns=${columns}
      empty="No consumer groups to show. The members of a group share the partitions of a topic.">
      <${Select} aria-label="Order" options=${orders} value=${sort} onInput=${(e) => go(here({ sort: e.target.value, cursor: undefined }))} />
      ${children}
    <//>`;
}

export const GroupsPage = ({ query }) => html`<${Heading} title="Consumer groups" /><${GroupList} sort=${query.sort} />`;
