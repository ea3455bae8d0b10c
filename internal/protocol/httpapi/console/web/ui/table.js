// Tables. A column is [title, cell(row), classes].
import { withQuery } from '../api/actions.js';
import { useData } from '../api/changes.js';
import { address, go, here } from '../lib/address.js';
import { label, number } from '../lib/format.js';
import { useStore } from '../lib/store.js';
import { html, useEffect, useLayoutEffect, useRef, useState } from '../lib/view.js';
import { Button, Input } from './controls.js';
import { ShowCommand } from './dialog.js';
import { Icon } from './icon.js';
import { Loaded } from './notice.js';

export const pageSize = 50;
const typingPause = 200;

/** Has a click anywhere in a row follow its link, unless the user selects text. */
export function followRow(event) {
  if (event.target.closest('a, button, input') || !getSelection().isCollapsed) return;
  const link = event.target.closest('tr')?.querySelector('[data-row]');
  link?.focus();
  link?.click();
}

export const RowLink = ({ to, name }) => html`<a data-row href=${to} title=${label(name)}>${label(name)}</a>`;

/** The title of a column by which the server can sort. by is the parameter sort of the address; without it, it sorts by name. */
export function SortLink({ name, by }) {
  const current = useStore(address).query.sort === by;
  return html`
    <a class="sort" href=${here({ sort: by, cursor: undefined })} aria-current=${current} title="Sort by ${name.toLowerCase()}">
      ${name}<${Icon} name=${current ? (by ? 'down' : 'up') : 'sort'} />
    </a>`;
}

function Pager({ note, previous, next }) {
  if (!previous && !next) return undefined;
  return html`
    <div class="bottom row">
      <span class="grow dim">${note}</span>
      <${Button} disabled=${!previous} onClick=${previous}>Previous<//>
      <${Button} disabled=${!next} onClick=${next}>Next<//>
    </div>`;
}

/** Shows rows that are all at hand, a page at a time. */
export function Table({ columns, rows, empty }) {
  const [wanted, setFrom] = useState(0);
  if (rows.length === 0) return html`<p class="empty">${empty}</p>`;
  const from = wanted < rows.length ? wanted : 0;
  const to = Math.min(from + pageSize, rows.length);
  const cells = (row) => columns.map(([, cell, classes]) => html`<td class=${classes}>${cell(row)}</td>`);
  return html`
    <div class="scrolls">
      <table>
        <thead><tr>${columns.map(([title, , classes]) => html`<th class=${classes}>${title}</th>`)}</tr></thead>
        <tbody onClick=${followRow}>${rows.slice(from, to).map((row) => html`<tr>${cells(row)}</tr>`)}</tbody>
      </table>
    </div>
    <${Pager} note="${number(from + 1)} to ${number(to)} of ${number(rows.length)}"
      previous=${from > 0 && (() => setFrom(from - pageSize))} next=${to < rows.length && (() => setFrom(to))} />`;
}

/** The field for the parameter q of the address. */
export function Filter({ name }) {
  const { q = '' } = useStore(address).query;
  const [typed, setTyped] = useState(q);
  useLayoutEffect(() => setTyped(q), [q]);
  useEffect(() => {
    const timer = typed !== q && setTimeout(() => go(here({ q: typed, cursor: undefined }), { replace: true }), typingPause);
    return () => clearTimeout(timer);
  }, [typed, q]);
  return html`
    <div class="grow">
      <${Input} type="search" class="filter" aria-label=${name} placeholder=${name} value=${typed} onInput=${(e) => setTyped(e.target.value)} />
    </div>`;
}

/** Reads the page of a list that the cursor of the address names. pager has the buttons that lead to the others. */
export function usePages(action, kinds) {
  const { cursor } = useStore(address).query;
  const request = withQuery(action, { cursor, limit: pageSize });
  const result = useData(request, kinds);
  const before = useRef(new Map()).current; // cursors only lead on; without an entry, Previous is the first page
  const turn = (to) => {
    go(here({ cursor: to }));
    scrollTo(0, 0);
  };
  if (result.data && !result.stale) before.set(result.data.cursor, cursor);
  const next = result.data?.cursor;
  const pager = html`<${Pager} previous=${cursor && (() => turn(before.get(cursor)))} next=${next && (() => turn(next))} />`;
  return { request, result, pager };
}

/** Shows a list that the server filters and cuts into pages. of names the member of the answer, and above is a component that gets the answer. */
export function Listing({ of, action, kinds, columns, above, empty, children }) {
  const { q } = useStore(address).query;
  const { request, result, pager } = usePages(withQuery(action, { q: q?.trim() }), kinds);
  const page = (data) => html`
    ${above && html`<${above} ...${data} />`}
    <${Table} columns=${columns} rows=${data[of]} empty=${q ? `No ${of} match “${label(q)}”.` : empty} />
    ${pager}`;
  return html`
    <div class="card" aria-busy=${result.stale}>
      <div class="top row"><${Filter} name="Filter ${of}" />${children}<${ShowCommand} action=${request} /></div>
      <${Loaded} result=${result}>${page}<//>
    </div>`;
}
