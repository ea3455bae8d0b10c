// The messages of a topic: search, live view, and one message beside them.
import { follow, read } from '../api/actions.js';
import { changes, outage, useTask } from '../api/changes.js';
import { ExportHits } from '../dialogs/export.js';
import { go, here, href, topicPath } from '../lib/address.js';
import { count, number } from '../lib/format.js';
import { useStore } from '../lib/store.js';
import { html, useEffect, useMemo, useState } from '../lib/view.js';
import { Gauge } from '../ui/charts.js';
import { Button } from '../ui/controls.js';
import { opens, ShowCommand } from '../ui/dialog.js';
import { Notice, ReadFailure } from '../ui/notice.js';
import { Detail } from './detail.js';
import { Feed, pageSize, rowsMax } from './feed.js';
import { Finder, filterOf, searchOf } from './finder.js';
import { ChooseLayout, layoutOf } from './layout.js';
import { Report } from './report.js';
import { Rows } from './rows.js';

/** Returns the feed of a search, its state, and the function that begins it anew, perhaps past some messages. */
function useFeed(topic, search, live) {
  const key = JSON.stringify(search);
  const [run, setRun] = useState({});
  const restart = (skipped) => setRun({ key, skipped });
  const feed = useMemo(() => new Feed(topic, search), [key, run]);
  const state = useStore(feed.state);
  const hasHead = Boolean(state.head);
  useEffect(() => {
    feed.more();
    return () => feed.stop();
  }, [feed]);
  useTask((signal) => hasHead && (live ? feed.follow(signal) : feed.count(signal)), [feed, live, hasHead]);
  useEffect(() => changes.subscribe((kinds) => kinds.includes('own') && !live && restart()), [live]);
  return [feed, { ...state, skipped: run.key === key && run.skipped }, restart];
}

function Progress({ topic, feed, state: { rows, dropped, scanned, remaining, estimated, searching } }) {
  const found = rows.length + dropped;
  const total = Math.min(scanned + remaining, estimated ? Math.max(topic.message_count, scanned) : Number.POSITIVE_INFINITY);
  const text = filterOf(feed.search) ? `${count(found, 'hit')} in ${number(scanned)}` : number(found);
  return html`
    <span class="dim">
      ${searching && scanned > 0 && html`<${Gauge} part=${scanned} whole=${total} />`}
      ${remaining !== undefined && `${text} of ${estimated ? 'at most ' : ''}${count(total, 'message')}`}
    </span>
    ${searching && (filterOf(feed.search) || feed.search.until) && html`<${Button} onClick=${() => feed.stop()}>Stop<//>`}`;
}

function gapText({ partition, reason, count: lost }) {
  if (reason === 'retention') return `Retention deleted ${count(lost, 'message')} of partition ${partition}. `;
  return `Partition ${partition} was ${reason}. `;
}

/** Tells of every message that the list does not show although it should. */
function LeftOut({ search, state: { gaps, gapCount, undecoded, dropped, skipped } }) {
  const texts = [
    dropped > 0 && `${count(dropped, 'message')} left the list, which holds ${rowsMax}. Search and export still find them. `,
    skipped > 0 && `You skipped about ${count(skipped, 'message')}. `,
    undecoded > 0 &&
      (search.filter || search.contains || search.field) &&
      `The search saw only the bytes of ${count(undecoded, 'message')} that could not be decoded. `,
    ...gaps.map(gapText),
    gapCount > gaps.length && `${count(gapCount - gaps.length, 'more gap')} came before.`,
  ];
  return texts.some(Boolean) && html`<${Notice} tone=${gaps.length > 0 ? 'warning' : 'info'}>${texts}<//>`;
}

function LiveControls({ live, state: { head, behind, error }, restart }) {
  const current = !useStore(outage) && !error && head && behind === 0;
  const toggle = () => {
    if (!live && !head) restart();
    go(here({ live: live ? undefined : 1, from: undefined, time: undefined, until: undefined, clock: undefined, offset: undefined }), {
      replace: true,
    });
  };
  return html`
    <${Button} icon=${live ? 'pause' : 'play'} aria-keyshortcuts="l" onClick=${toggle}>${live ? 'Pause' : 'Follow'}<//>
    ${live && current && html`<span class="badge dot good">live</span>`}
    ${behind > 0 && html`<span class="badge ${live ? 'warning' : 'accent'}">${number(behind)} ${live ? 'behind' : 'new'}</span>`}
    ${behind > rowsMax && html`<${Button} class="quiet" onClick=${() => restart(behind - pageSize)}>Skip to the newest<//>`}`;
}

function emptyText(search, { searching, remaining }, live) {
  if (searching) return 'Reading…';
  if (remaining !== 0) return 'Nothing was found so far.';
  if (live) return 'Waiting for messages…';
  if (/[:=]/.test(search.contains ?? '')) return 'No message has exactly this text. For a value, search in Expression, JSON field or Header.';
  return filterOf(search) ? 'No message matches.' : 'No messages here.';
}

function More({ feed, state: { searching, remaining, cursor } }) {
  if (remaining === undefined ? searching : remaining === 0 || !cursor) return undefined;
  const more = () => {
    go(here({ live: undefined }), { replace: true }); // new rows would push out those that are asked for
    feed.more();
  };
  return html`<div class="bottom row"><${Button} onClick=${more}>${filterOf(feed.search) ? 'Search on' : 'Show more'}<//></div>`;
}

export function Browser({ topic, query }) {
  const search = searchOf(query);
  const live = Boolean(query.live && search.order && !search.until);
  const layout = layoutOf(query);
  const [feed, state, restart] = useFeed(topic, search, live);
  const onSearch = (wanted) => {
    go(href(topicPath(topic), { ...wanted, ...layout, live: searchOf(wanted).order && query.live }));
    restart();
  };
  return html`
    <${Finder} search=${search} partitions=${topic.partition_count} onSearch=${onSearch} />
    <${ReadFailure} error=${state.error} />
    <${LeftOut} search=${search} state=${state} />
    <${Report} report=${state.report} />
    <div class="split">
      <section class="card" aria-label="Messages" aria-busy=${state.searching}>
        <div class="top row">
          <${LiveControls} live=${live} state=${state} restart=${restart} />
          <div class="grow row"><${Progress} topic=${topic} feed=${feed} state=${state} /></div>
          <div class="row tight">
            <${Button} class="quiet" icon="columns" name="View" onClick=${opens(ChooseLayout, { layout, rows: state.rows })}>
              <span class="wide">View</span>
            <//>
            <${Button} class="quiet" icon="download" name="Export" onClick=${opens(ExportHits, { topic, search })}>
              <span class="wide">Export</span>
            <//>
            <${ShowCommand} action=${live ? follow(topic, search) : read(topic, { ...search, limit: pageSize })} />
          </div>
        </div>
        <${Rows} rows=${state.rows} opened=${query.message} needle=${search.contains} empty=${emptyText(search, state, live)}
          layout=${layout} bySent=${search.clock !== 'server'} />
        <${More} feed=${feed} state=${state} />
      </section>
      ${query.message && html`<${Detail} topic=${topic} place=${query.message} layout=${layout} needle=${search.contains} />`}
    </div>`;
}
