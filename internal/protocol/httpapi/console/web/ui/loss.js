// @ts-check
// What a change of a topic would delete.
/** @import {ChangeEffect} from '../api/types.js' */
import { count, number } from '../lib/format.js';
import { html } from '../lib/view.js';
import { Notice } from './notice.js';

/** @param {ChangeEffect} effect */
export const deletes = (effect) => effect.deleted_messages > 0 || effect.deleted_at_most;

/** @param {{effect: ChangeEffect}} props */
export function Loss({ effect }) {
  const { message_count: stored, deleted_messages: deleted, compacted_messages: compacted, deleted_at_most: atMost } = effect;
  const title =
    deleted > 0
      ? `This deletes ${atMost ? 'up to ' : ''}${number(deleted)} of ${count(stored, 'stored message')}`
      : 'This may delete messages that cannot be counted now';
  return html`
    <${Notice} tone="critical" title=${title}>
      ${compacted > 0 && `Compaction removes ${compacted < deleted ? `${number(compacted)} of them` : 'them'}, and keeps only the last message of each key. `}
      That cannot be undone. Nothing is changed yet.
    <//>`;
}
