// @ts-check
/** @import {Place, Queue} from '../api/types.js' */
import { changeDeadLetters, placeText } from '../api/queues.js';
import { count } from '../lib/format.js';
import { html } from '../lib/view.js';
import { ActionDialog } from '../ui/dialog.js';
import { tell } from '../ui/notice.js';

const texts = {
  Retry: ['Retrying', 'They become ready again, with all their attempts. No other reader of the topic gets them again.'],
  Discard: ['Discarded', 'The queue forgets them and their reasons. The messages stay in the topic until retention takes them.'],
};

/** @param {{verb: keyof typeof texts, queue: Queue, chosen?: Place[]}} props Without chosen ones it is for all. */
export function ChangeDeadLetters({ verb, queue, chosen }) {
  const [outcome, effect] = texts[verb];
  /** @param {{count: number, not_dead?: Place[]}} result */
  const done = ({ count: n, not_dead: others }) =>
    tell(`${outcome} ${count(n, 'dead letter')}.${others ? ` No longer dead: ${others.map(placeText).join(', ')}.` : ''}`);
  return html`
    <${ActionDialog} title="${verb} ${chosen ? count(chosen.length, 'dead letter') : 'all dead letters'}" verb=${verb} done=${done}
      build=${() => changeDeadLetters(verb.toLowerCase(), queue, chosen)} confirm=${verb === 'Discard' && !chosen && queue.name}>
      <p><strong>${chosen ? chosen.map(placeText).join(', ') : `The queue has ${count(queue.counts?.dead, 'dead letter')}.`}</strong></p>
      <p>${effect}</p>
    <//>`;
}
