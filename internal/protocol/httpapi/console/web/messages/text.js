// Stored text on the page, with colours and with the hits of a search marked.
import { legible } from '../lib/format.js';
import { html } from '../lib/view.js';

// Beyond so many elements a page gets slow, and the text goes without them.
const elementsMax = 20_000;

export const patternOf = (needle) => new RegExp(`(${needle.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')})`, 'iu');

export function marked(text, needle) {
  const parts = needle ? text.split(patternOf(needle)) : [];
  if (parts.length < 2 || parts.length > elementsMax) return legible(text);
  return parts.map((part, i) => (i % 2 ? html`<mark>${legible(part)}</mark>` : legible(part)));
}

/** Null and empty values differ, and both are named. */
export const headerValue = (value, needle) => (value ? marked(value, needle) : html`<i class="dim">${value === '' ? 'empty' : 'null'}</i>`);

export const joined = (tokens) => tokens.map((token) => token.text).join('');

export function coloured(tokens, needle) {
  if (tokens.length > elementsMax) return marked(joined(tokens), needle);
  const plain = (kind) => !kind || kind === 'sign' || kind === 'key';
  const parts = tokens.map(({ kind, text }) =>
    plain(kind) ? marked(text, needle) : html`<span class="json-${kind}">${marked(text, needle)}</span>`,
  );
  return html`<span class="dim">${parts}</span>`;
}
