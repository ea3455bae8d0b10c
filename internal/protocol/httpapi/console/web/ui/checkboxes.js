// @ts-check
import { label } from '../lib/format.js';
import { html, useState } from '../lib/view.js';

/**
 * A list of checkboxes that are ticked at first. Returns the texts that still are, and the list.
 * @type {(name: string, texts: string[]) => [string[], unknown]}
 */
export function useTicked(name, texts) {
  const [spared, setSpared] = useState(/** @type {string[]} */ ([]));
  const ticked = texts.filter((text) => !spared.includes(text));
  const toggle = (/** @type {string} */ text) => setSpared(texts.filter((one) => (one === text) !== spared.includes(one)));
  const box = (/** @type {string} */ text) => html`
    <label key=${text}><input type="checkbox" checked=${ticked.includes(text)} onChange=${() => toggle(text)} /><span>${label(text)}</span></label>`;
  return [ticked, html`<div class="choices" role="group" aria-label=${name}>${texts.map(box)}</div>`];
}
