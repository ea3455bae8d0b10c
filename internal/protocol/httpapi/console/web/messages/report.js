// @ts-check
// What the hits of a search do not show: paths that no message has, and conditions that have failed.
/** @import {SearchReport} from '../api/types.js' */
import { count, label, sentence } from '../lib/format.js';
import { html } from '../lib/view.js';
import { Notice } from '../ui/notice.js';

/**
 * @param {SearchReport} [before]
 * @param {SearchReport} [page]
 * @returns {SearchReport}
 */
export function mergeReports(before = {}, page = {}) {
  const both = (/** @type {'found' | 'missing'} */ list) => [...new Set([...(before[list] ?? []), ...(page[list] ?? [])])];
  const found = both('found');
  const missing = both('missing').filter((name) => !found.includes(name));
  return { found, missing, undecided: (before.undecided ?? 0) + (page.undecided ?? 0), reason: before.reason ?? page.reason };
}

/** @param {{report?: SearchReport}} props */
export function Report({ report: { missing = [], undecided = 0, reason = '' } = {} }) {
  const failed = html`
    <${Notice} tone="warning" title="The filter failed on ${count(undecided, 'message')}">
      ${sentence(reason)}. Such messages are left out. In an expression, string(X) and float(X) convert a value.
    <//>`;
  return html`
    ${missing.length > 0 && html`<${Notice}>No message that was checked has ${label(missing.join(', or '))}.<//>`}
    ${undecided > 0 && failed}`;
}
