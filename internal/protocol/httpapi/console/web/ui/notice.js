// What the console tells: beside the thing, or for a moment at the foot of the page.
import { outage } from '../api/changes.js';
import { sentence } from '../lib/format.js';
import { store, useStore } from '../lib/store.js';
import { html } from '../lib/view.js';
import { Icon } from './icon.js';

const toastTime = 6000;
const toast = store('');
let toastTimer;

export function tell(text) {
  toast.set(text);
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => toast.set(''), toastTime);
}

export const Toast = () => html`<div class="toast" role="status">${useStore(toast) || undefined}</div>`;

export function Notice({ tone = 'info', icon = tone, title, children }) {
  return html`
    <div class="notice ${tone}" role=${tone === 'critical' ? 'alert' : 'status'}>
      <${Icon} name=${icon} />
      <div class="grow"><strong>${title}</strong><p>${children}</p></div>
    </div>`;
}

export function Failure({ error }) {
  return error && html`<${Notice} tone="critical" title=${sentence(error.message)}>${sentence(error.next ?? '')}<//>`;
}

/** The failure of a read, unless the frame already tells of an outage. */
export function ReadFailure({ error }) {
  return !(useStore(outage) && error?.passing) && html`<${Failure} error=${error} />`;
}

/** Renders children(data) of a result of useData. */
export function Loaded({ result: { data, error }, children }) {
  return html`
    <${ReadFailure} error=${error} />
    ${data ? children(data) : !error && html`<p class="empty" aria-busy="true">Loading…</p>`}`;
}

/** right is one of needed, in lib/roles.js. */
export const needs = (right) => `This needs ${right}. An admin grants roles under Users, or with galgo user grant.`;

export const MissingRight = ({ to, right }) => html`<${Notice} icon="lock" title="You may not ${to}">${needs(right)}<//>`;
