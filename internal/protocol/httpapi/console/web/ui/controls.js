import { copy } from '../lib/export.js';
import { html, useId, useState } from '../lib/view.js';
import { Icon } from './icon.js';
import { needs, tell } from './notice.js';

/**
 * A button that the user may not use stays reachable, and names the role that it needs. One without children has name for its label.
 * barred is another reason why it cannot be used.
 */
export function Button({ icon, name, may = true, right, barred, disabled, onClick, children, ...rest }) {
  const why = may ? barred : needs(right);
  const behaviour = why ? { onClick: () => tell(why), title: why, 'aria-disabled': true } : { onClick, title: name, disabled };
  const shown = why ? 'lock' : icon;
  return html`
    <button type="button" aria-label=${name} ...${behaviour} ...${rest}>${shown && html`<${Icon} name=${shown} />`}${children}</button>`;
}

export function Copy({ text, icon = 'copy', name, children }) {
  const [copied, setCopied] = useState(false);
  const confirm = () => {
    setCopied(true);
    setTimeout(() => setCopied(false), 1500);
  };
  const click = () => copy(text).then(confirm, () => tell('The browser refuses to copy. Select the text and copy it yourself.'));
  return html`<${Button} class="quiet" icon=${copied ? 'good' : icon} name=${name} onClick=${click}>${children}<//>`;
}

/** Returns the values of a form, a function that gives the properties of a control, and one that changes values. */
export function useForm(initial) {
  const [values, setValues] = useState(initial);
  const change = (some) => setValues((old) => ({ ...old, ...some }));
  const bind = (name) => ({ name, value: values[name], onInput: (event) => change({ [name]: event.target.value }) });
  return [values, bind, change];
}

/** An input that the browser leaves as it is typed. */
export const Input = ({ tag = 'input', ...rest }) => html`<${tag} autocomplete="off" autocapitalize="off" spellcheck=${false} ...${rest} />`;

/** options are pairs of value and text. */
export function Select({ options, ...rest }) {
  return html`<select ...${rest}>${options.map(([value, text]) => html`<option value=${value}>${text}</option>`)}</select>`;
}

export const partitionOptions = (none, length) => [['', none], ...Array.from({ length }, (_, i) => [String(i), `Partition ${i}`])];

export function Field({ label, ...rest }) {
  const id = useId();
  return html`<div class="field"><label for=${id}>${label}</label><${rest.options ? Select : Input} id=${id} ...${rest} /></div>`;
}

/** A checkbox for the properties of bind, whose value is true or false. */
export function Switch({ label, hint, name, value, onInput }) {
  const id = useId();
  const toggle = (event) => onInput({ target: { value: event.target.checked } });
  return html`
    <div class="switch">
      <input type="checkbox" id=${id} name=${name} checked=${value} onChange=${toggle} aria-describedby="${id}-hint" />
      <label for=${id}>${label}</label>
      <span class="dim" id="${id}-hint">${hint}</span>
    </div>`;
}

/** A Field that suggests values, and takes others too. */
export function SuggestingField({ suggestions, ...rest }) {
  const id = useId();
  return html`<${Field} list=${id} ...${rest} /><datalist id=${id}>${suggestions.map((value) => html`<option value=${value} />`)}</datalist>`;
}

export function Choice({ options, value, onChange }) {
  return options.map((option) => html`<${Button} class="quiet" aria-pressed=${option === value} onClick=${() => onChange(option)}>${option}<//>`);
}

/** Returns {value} of a function that reads what was typed, or {error}. */
export function attempt(read) {
  try {
    return { value: read() };
  } catch (error) {
    return { error };
  }
}
