// Keys that work on every page. They press what the page shows, so they can do nothing that a click cannot.
import { html } from '../lib/view.js';
import { Dialog } from './dialog.js';
import { Facts } from './layout.js';

const help = [
  ['1 … 9', 'Go to a section'],
  ['s', 'Go to the schemas'],
  ['/', 'Filter or search; ↓ moves to the rows'],
  ['j  k', 'Next and previous row; in a table also ↓ ↑'],
  ['Enter', 'Open the row'],
  ['Esc', 'Close the message or the dialog'],
  ['l', 'Follow new messages, or pause'],
  ['?', 'Show these keys'],
];

export function KeysDialog() {
  return html`<${Dialog} title="Keys"><${Facts} pairs=${help.map(([key, does]) => [html`<code class="typed">${key}</code>`, does])} /><//>`;
}

function moveRow(by) {
  const rows = [...document.querySelectorAll('[data-row]')];
  const opened = document.querySelector('[aria-current="true"] [data-row]');
  const next = rows[rows.indexOf(rows.includes(document.activeElement) ? document.activeElement : opened) + by];
  next?.focus();
  if (opened) next?.click();
}

function commandFor({ key, target }) {
  if (key === 'ArrowDown' && target.matches('.detail, [data-row], [type="search"]')) return () => moveRow(1);
  if (key === 'ArrowUp' && target.matches('.detail, [data-row]')) return () => moveRow(-1);
  if (target.matches('input, select, textarea')) return undefined;
  if (key === 'j' || key === 'k') return () => moveRow(key === 'j' ? 1 : -1);
  if (key === '/') return () => document.querySelector('[type="search"]')?.focus();
  const schemas = '[href="#/schemas"]'; // It has a letter, so that the other sections keep their digits.
  if (key === 's') return () => document.querySelector(schemas)?.click();
  const control = document.querySelector(
    /^\d$/.test(key) ? `.sections a:nth-child(${key} of :not(${schemas}))` : `[aria-keyshortcuts="${CSS.escape(key)}"]`,
  );
  return control && (() => control.click());
}

export function onKey(event) {
  if (event.ctrlKey || event.metaKey || event.altKey || document.querySelector('dialog')) return;
  const command = commandFor(event);
  if (!command) return;
  event.preventDefault();
  command();
}
