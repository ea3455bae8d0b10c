// @ts-check
// Where the messages of topics with local_retention are.
/** @import {Backups} from '../api/types.js' */
import { size } from '../lib/format.js';
import { html } from '../lib/view.js';
import { Card, Facts } from './layout.js';

/** @param {{sizes: Backups['tier'], children?: unknown}} props */
export function Tier({ sizes, children }) {
  if (!sizes) return null;
  const facts = [
    ['local', size(sizes.local_bytes)],
    ['cold', size(sizes.cold_bytes)],
    ['waiting for upload', size(sizes.backlog_bytes)],
  ];
  return html`
    <${Card} title="Cold tier">
      <div class="padded">
        <${Facts} pairs=${facts} />
        <p class="dim">Cold data has one copy, which the backups share. For a second, run <code>galgo backup copy</code>.</p>
      </div>
      ${children}
    <//>`;
}
