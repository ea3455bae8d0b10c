// The form of a search. Its parameters have the same names in the address and in the API.
import { localTime, parseTime, parseWhole, timeExamples } from '../lib/format.js';
import { html, useLayoutEffect, useState } from '../lib/view.js';
import { attempt, Button, Input, partitionOptions, Select, useForm } from '../ui/controls.js';
import { Failure } from '../ui/notice.js';

const modes = { contains: 'Text', field: 'JSON field', header: 'Header', key: 'Key' };
const hints = {
  contains: 'Search payloads, keys and headers',
  field: 'customer.id=7',
  header: 'source=web',
  key: 'A whole key; a binary one in hex',
};
const starts = { newest: 'Newest first', start: 'From the start', time: 'From a time', offset: 'From an offset' };

/** The parameters of the API for those of an address. */
export function searchOf({ partition, contains, field, header, key, from, time, offset }) {
  return { partition, contains, field, header, key, from, time, offset, order: from || time || offset ? undefined : 'newest' };
}

export const filterOf = (search) => Object.keys(modes).find((mode) => search[mode]);

function formOf(search) {
  const mode = filterOf(search) ?? 'contains';
  return {
    mode,
    text: search[mode] ?? '',
    partition: search.partition ?? '',
    start: ['time', 'offset'].find((start) => search[start]) ?? search.from ?? 'newest',
    time: search.time ? localTime(search.time).replace(/\.000$/, '') : '15m ago',
    offset: search.offset ?? '0',
  };
}

function condition(mode, text) {
  if (mode === 'contains' || mode === 'key' || !text) return text;
  const pair = /^([^=]+?)\s*=\s*(.+)$/.exec(text);
  if (!pair) throw new Error(`Write a name, = and a value, as in ${hints[mode]}.`);
  return `${pair[1]}=${pair[2]}`;
}

function queryOf({ mode, text, partition, start, time, offset }) {
  return {
    [mode]: condition(mode, text.trim()),
    partition,
    from: start === 'start' ? start : undefined,
    time: start === 'time' ? parseTime(time) : undefined,
    offset: start === 'offset' ? String(parseWhole(offset, 'an offset')) : undefined,
  };
}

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
      <${Button} type="submit" class="primary">Search<//>
    </form>
    <${Failure} error=${error} />`;
}
