// @ts-check
// What a change of a topic would delete.
/** @import {ChangeEffect} from '../api/types.js' */
import { count, number } from '../lib/format.js';
import { html } from '../lib/view.js';
import { Notice } from './notice.js';

/** @param {ChangeEffect} effect */
export const deletes = (effect) => effect.deleted_messages > 0 || effect.deleted_at_most || effect.deleted_once_read > 0;

/** @param {ChangeEffect} effect */
function titleOf({ message_count: stored, deleted_messages: deleted, deleted_at_most: atMost, deleted_once_read: onceRead }) {
  if (deleted > 0) return `This deletes ${atMost ? 'up to ' : ''}${number(deleted)} of ${count(stored, 'stored message')}`;
  if (atMost) return 'This may delete messages that cannot be counted now';
  return `This deletes up to ${number(onceRead)} of ${count(stored, 'stored message')} once they are read`;
}

/** @param {{effect: ChangeEffect}} props */
export function Loss({ effect }) {
  const { deleted_messages: deleted, compacted_messages: compacted, deleted_once_read: onceRead } = effect;
  return html`
    <${Notice} tone="critical" title=${titleOf(effect)}>
      ${onceRead > 0 && (deleted > 0 || effect.deleted_at_most) && `It deletes up to ${number(onceRead)} more once they are read. `}
      ${effect.may_take_jobs && 'Jobs that a queue has not finished may be among them. '}
      ${compacted > 0 && `Compaction removes ${compacted < deleted ? `${number(compacted)} of them` : 'them'}, and keeps only the last message of each key. `}
      That cannot be undone. Nothing is changed yet.
    <//>`;
}
