// @ts-check
// What a change of a topic would delete.
/** @import {ChangeEffect} from '../api/types.js' */
import { count, number } from '../lib/format.js';
import { html } from '../lib/view.js';
import { Notice } from './notice.js';

/**
 * The messages that would go later, and when.
 * @param {ChangeEffect} effect
 */
const laterLosses = (effect) =>
  [
    { messages: effect.deleted_once_read, when: 'once they are read' },
    { messages: effect.deleted_once_displaced, when: 'once their segment is sealed and enough newer messages follow it' },
  ].filter((loss) => loss.messages > 0);

/** @param {ChangeEffect} effect */
const deletesNow = (effect) => effect.deleted_messages > 0 || effect.deleted_at_most;

/** @param {ChangeEffect} effect */
export const deletes = (effect) => deletesNow(effect) || laterLosses(effect).length > 0;

/** @param {ChangeEffect} effect */
function titleOf(effect) {
  const { message_count: stored, deleted_messages: deleted, deleted_at_most: atMost } = effect;
  if (deleted > 0) return `This deletes ${atMost ? 'up to ' : ''}${number(deleted)} of ${count(stored, 'stored message')}`;
  if (atMost) return 'This may delete messages that cannot be counted now';
  const [first] = laterLosses(effect);
  return first
    ? `This deletes up to ${number(first.messages)} of ${count(stored, 'stored message')} ${first.when}`
    : 'This deletes no stored message';
}

/** @param {{effect: ChangeEffect}} props */
export function Loss({ effect }) {
  const { deleted_messages: deleted, compacted_messages: compacted } = effect;
  const notInTitle = laterLosses(effect).slice(deletesNow(effect) ? 0 : 1);
  return html`
    <${Notice} tone="critical" title=${titleOf(effect)}>
      ${notInTitle.map((loss) => `It deletes up to ${number(loss.messages)} more ${loss.when}. `).join('')}
      ${effect.may_take_jobs && 'Jobs that a queue has not finished may be among them. '}
      ${compacted > 0 && `Compaction removes ${compacted < deleted ? `${number(compacted)} of them` : 'them'}, and keeps only the last message of each key. `}
      That cannot be undone. Nothing is changed yet.
    <//>`;
}
