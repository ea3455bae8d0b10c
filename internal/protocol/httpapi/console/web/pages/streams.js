import { listStreams } from '../api/actions.js';
import { useData } from '../api/changes.js';
import { NewStream, NewTopic } from '../dialogs/create.js';
import { DestroyButtons } from '../dialogs/destroy.js';
import { href, streamPath } from '../lib/address.js';
import { contents, count, localTime, number } from '../lib/format.js';
import { needed } from '../lib/roles.js';
import { html } from '../lib/view.js';
import { Button } from '../ui/controls.js';
import { opens } from '../ui/dialog.js';
import { Heading } from '../ui/layout.js';
import { Loaded } from '../ui/notice.js';
import { Listing, RowLink } from '../ui/table.js';
import { TopicList } from './topics.js';

const columns = [
  ['Stream', (stream) => html`<${RowLink} to=${href(streamPath(stream))} name=${stream.name} />`, 'name'],
  ['Topics', (stream) => number(stream.topic_count), 'num'],
  ['Id', (stream) => stream.id, 'num dim'],
  ['Created', (stream) => localTime(stream.created_at).slice(0, 16), 'num dim wide'],
];

export function StreamsPage({ can }) {
  return html`
    <${Heading} title="Streams">
      <${Button} class="primary" icon="plus" may=${can.create_stream} right=${needed.admin} onClick=${opens(NewStream)}>New stream<//>
    <//>
    <${Listing} of="streams" action=${listStreams} kinds=${['metadata']} columns=${columns}
      empty="No streams to show. A stream holds topics, and a topic holds messages." />`;
}

function Stream({ stream }) {
  const note = [count(stream.topic_count, 'topic'), ...contents(stream)];
  return html`
    <${Heading} title=${stream.name} above=${[['Streams', '#/streams']]} note=${note}>
      <${DestroyButtons} kind="stream" thing=${stream} />
      <${Button} class="primary" icon="plus" may=${stream.can.create_topic} right=${needed.creator} onClick=${opens(NewTopic, { stream })}>
        New topic
      <//>
    <//>
    <${TopicList} stream=${stream} />`;
}

export const StreamPage = ({ path }) => html`<${Loaded} result=${useData({ path })}>${(stream) => html`<${Stream} stream=${stream} />`}<//>`;
