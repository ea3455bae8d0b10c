// The form of a search. Its parameters have the same names in the address and in the API.
import { clocks, localTime, parseTime, parseWhole, timeExamples } from '../lib/format.js';
import { html, useLayoutEffect, useState } from '../lib/view.js';
import { attempt, Button, Input, partitionOptions, Select, useForm } from '../ui/controls.js';
import { Failure } from '../ui/notice.js';

const modes = { contains: 'Text', filter: 'Expression', field: 'JSON field', header: 'Header', key: 'Key' };
const hints = {
  contains: 'Search payloads, keys and headers',
  filter: 'value.status != "paid" and value.total >= 290',
  field: 'customer.id=7',
  header: 'source=web',
  key: 'A whole key; a binary one in hex',
};
const starts = { newest: 'Newest first', start: 'From the start', time: 'From a time', offset: 'From an offset' };

/** The parameters of the API for those of an address. */
export function searchOf({ partition, filter, contains, field, header, key, from, time, until, clock, offset }) {
  return { partition, filter, contains, field, header, key, from, time, until, clock, offset, order: from || time || offset ? undefined : 'newest' };
}

export const filterOf = (search) => Object.keys(modes).find((mode) => search[mode]);

const typedTime = (time) => localTime(time).replace(/\.000$/, '');

function formOf(search) {
  const mode = filterOf(search) ?? 'contains';
  return {
    mode,
    text: search[mode] ?? '',
    partition: search.partition ?? '',
    start: ['time', 'offset'].find((start) => search[start]) ?? search.from ?? 'newest',
    time: search.time ? typedTime(search.time) : '15m ago',
    until: search.until ? typedTime(search.until) : '',
    clock: search.clock ?? '',
    offset: search.offset ?? '0',
  };
}

function queryOf({ mode, text, partition, start, time, until, clock, offset }) {
  const query = {
    [mode]: text.trim(),
    partition,
    from: start === 'start' ? start : undefined,
    time: start === 'time' ? parseTime(time) : undefined,
    offset: start === 'offset' ? String(parseWhole(offset, 'an offset')) : undefined,
    until: until.trim() ? parseTime(until) : undefined,
  };
  if (query.until < query.time) throw new Error('The end time is before the start.');
  return { ...query, clock: (query.time || query.until) && clock };
}

const examples = `value.country in ["de", "fr"] or headers["user-agent"] matches "^curl"
any(value.items, .sku startsWith "A-") and not (value.note contains "test")
key == "ada" and value.coupon != nil and size > 1000`;

const Syntax = () => html`<details><summary>Examples of expressions</summary><pre>${examples}</pre></details>`;

export function Finder({ search, partitions, onSearch }) {
  const [form, bind, change] = useForm(() => formOf(search));
  const [error, setError] = useState();
  useLayoutEffect(() => change(formOf(search)), [JSON.stringify(search)]);
  const submit = (event) => {
    event.preventDefault();
    const query = attempt(() => queryOf({ ...form, ...Object.fromEntries(new FormData(event.target.closest('form'))) }));
    setError(query.error);
    if (query.value) onSearch(query.value);
  };
  const submitIfWhole = (event) => ['newest', 'start'].includes(event.target.value) && submit(event);
  const partition = html`
    <${Select} aria-label="Partition" options=${partitionOptions('All partitions', partitions)} ...${bind('partition')} onChange=${submit} />`;
  return html`
    <form class="finder row" role="search" onSubmit=${submit}>
      <${Input} type="search" aria-label="Search for" placeholder=${hints[form.mode]} ...${bind('text')} />
      <${Select} aria-label="Search in" options=${Object.entries(modes)} ...${bind('mode')} />
      ${partitions > 1 && partition}
      <${Select} aria-label="Start" options=${Object.entries(starts)} ...${bind('start')} onChange=${submitIfWhole} />
      ${form.start === 'time' && html`<${Input} aria-label="Time" placeholder=${timeExamples} ...${bind('time')} />`}
      ${form.start === 'offset' && html`<${Input} aria-label="Offset" inputmode="numeric" ...${bind('offset')} />`}
      <${Input} class="until" aria-label="Until" placeholder="Until now" title=${timeExamples} ...${bind('until')} />
      ${(form.start === 'time' || form.until) && html`<${Select} aria-label="Clock" options=${clocks} ...${bind('clock')} />`}
      <${Button} type="submit" class="primary">Search<//>
    </form>
    ${form.mode === 'filter' && html`<${Syntax} />`}
    <${Failure} error=${error} />`;
}
