// @ts-check
// The columns of the list, and the decoders of keys and values. They are part of the address.
/** @import {Layout, Message} from '../api/types.js' */
import { go, here } from '../lib/address.js';
import { decoders } from '../lib/decoders.js';
import { label } from '../lib/format.js';
import { html, useMemo } from '../lib/view.js';
import { Button, Field, useForm } from '../ui/controls.js';
import { closeDialog, Dialog } from '../ui/dialog.js';
import { fieldsOf, mayHide } from './fields.js';

const offeredMax = 100;
const decoderOptions = [['', 'Automatic'], ...Array.from(decoders, ([id, { name }]) => [id, name])];

/** @param {Layout} query */
export const layoutOf = ({ columns, key_as, value_as }) => ({ columns, key_as, value_as });

/** @param {Layout} layout */
export const columnsOf = ({ columns }) => (columns ? columns.split(',') : []);

/** @param {{layout: Layout, rows: Message[]}} props */
export function ChooseLayout({ layout, rows }) {
  const [form, bind, change] = useForm({ key_as: layout.key_as ?? '', value_as: layout.value_as ?? '', columns: columnsOf(layout), part: '' });
  /** @type {string[]} */
  const chosen = form.columns;
  /** @type {string[]} */
  const names = useMemo(() => [...new Set([...chosen, ...rows.flatMap((message) => [...fieldsOf(message).keys()])])], []);
  const offered = names.filter((name) => name.toLowerCase().includes(form.part.toLowerCase())).slice(0, offeredMax);
  const partial = rows.some((message) => mayHide(message, 'value') || mayHide(message, 'key'));
  const box = (/** @type {string} */ name) => {
    const toggle = () => change({ columns: chosen.includes(name) ? chosen.filter((other) => other !== name) : [...chosen, name] });
    return html`<label key=${name} class="mono"><input type="checkbox" checked=${chosen.includes(name)} onChange=${toggle} />${label(name)}</label>`;
  };
  const submit = (/** @type {Event} */ event) => {
    event.preventDefault();
    closeDialog();
    go(here(layoutOf({ ...form, columns: chosen.join(',') })));
  };
  return html`
    <${Dialog} title="Columns and decoders">
      <form class="stack" onSubmit=${submit}>
        <div class="row">
          <${Field} label="Show keys as" options=${decoderOptions} ...${bind('key_as')} />
          <${Field} label="Show values as" options=${decoderOptions} ...${bind('value_as')} />
        </div>
        <h3>Columns</h3>
        ${names.length > offeredMax && html`<div><${Field} label="Find among ${names.length} fields" ...${bind('part')} /></div>`}
        ${partial && html`<p class="dim">Long messages may have more fields: the list has only their first 4 KiB.</p>`}
        ${!partial && names.length === 0 && html`<p class="dim">The messages in the list have neither fields nor headers.</p>`}
        <div class="columns" role="group" aria-label="Columns">${offered.map(box)}</div>
        <div class="row buttons"><${Button} onClick=${closeDialog}>Cancel<//><${Button} type="submit" class="primary">Show<//></div>
      </form>
    <//>`;
}
