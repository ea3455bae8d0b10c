// @ts-check
// Where a user's access differs from what the last change suggests. That stays on its page, because a toast is gone too soon.
import { label } from '../lib/format.js';
import { store, useStore } from '../lib/store.js';
import { html, useEffect } from '../lib/view.js';
import { Notice, tell } from './notice.js';

const last = store(undefined);

/** @type {(user: {name: string}, outcome: string, notes?: string[]) => void} */
export function tellAccess({ name }, outcome, notes = []) {
  last.set(notes.length > 0 ? { name, outcome, notes } : undefined);
  tell(outcome);
}

/** @param {{user: {name: string}}} props */
export function AccessNotes({ user }) {
  /** @type {{name: string, outcome: string, notes: string[]} | undefined} */
  const shown = useStore(last);
  useEffect(() => () => last.set(undefined), []);
  if (shown?.name !== user.name) return undefined;
  return html`<${Notice} tone="warning" title=${shown.outcome}>${shown.notes.map((note) => html`<span class="note">${label(note)} </span>`)}<//>`;
}
