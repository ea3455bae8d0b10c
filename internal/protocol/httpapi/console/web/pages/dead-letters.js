// @ts-check
// The dead letters of a queue, of which the user chooses some to retry or discard.
/** @import {Column, DeadLetter, PageProps, Queue, Topic} from '../api/types.js' */
import { withQuery } from '../api/actions.js';
import { listDeadLetters, placeText, queueChanges } from '../api/queues.js';
import { ChangeDeadLetters } from '../dialogs/dead-letters.js';
import { here, placeOf } from '../lib/address.js';
import { count, legible, sentence, shortTime } from '../lib/format.js';
import { html, useState } from '../lib/view.js';
import { Detail } from '../messages/detail.js';
import { content, headers, keyOf } from '../messages/rows.js';
import { Button } from '../ui/controls.js';
import { opens, ShowCommand } from '../ui/dialog.js';
import { Card } from '../ui/layout.js';
import { Loaded } from '../ui/notice.js';
import { RowLink, Table, usePages } from '../ui/table.js';

const previewBytes = 4096;

/** @param {DeadLetter} letter */
const death = ({ cause, attempts, died_at, exported, reason }) => html`
  <div class="dim">
    ${sentence(cause.replaceAll('_', ' '))} after ${count(attempts, 'attempt')}, at ${shortTime(died_at).slice(0, -4)}
    ${exported && '; the dead-letter topic has a copy'}
  </div>
  <div class="lines">${legible(reason)}</div>`;

/** @param {DeadLetter} letter */
const message = (letter) =>
  letter.unreadable
    ? sentence(letter.unreadable)
    : html`<div class="mono">${keyOf(letter)}${content(letter)}</div><div class="mono">${headers(letter)}</div>`;

/** A message that dies again is not chosen again. @param {DeadLetter} letter */
const idOf = (letter) => `${placeOf(letter)} ${letter.died_at}`;

/** @param {{queue: Queue, topic?: Topic, query: PageProps['query']}} props */
export function DeadLetters({ queue, topic, query }) {
  const action = listDeadLetters(queue);
  const { result, pager } = usePages(withQuery(action, { encoding: 'base64', preview: previewBytes, decode: true }), queueChanges);
  /** @type {DeadLetter[]} */
  const letters = result.data?.dead_letters ?? [];
  const [marked, mark] = useState(/** @type {string[]} */ ([]));
  const chosen = letters.filter((letter) => marked.includes(idOf(letter)));

  /** @type {(name: string, some: DeadLetter[]) => unknown} */
  const box = (name, some) => {
    const checked = some.every((letter) => chosen.includes(letter));
    const toggle = () => mark(letters.filter((letter) => (some.includes(letter) ? !checked : chosen.includes(letter))).map(idOf));
    return html`<input type="checkbox" class="tick" aria-label=${name} checked=${checked} onChange=${toggle} />`;
  };
  /** @param {DeadLetter} letter */
  const link = (letter) => (topic ? html`<${RowLink} to=${here({ message: placeOf(letter) })} name=${placeText(letter)} />` : placeText(letter));
  /** @type {Column<DeadLetter>[]} */
  const columns = [
    [
      html`<label>${box('Choose this page', letters)} Place</label>`,
      (letter) => html`${box(`Choose ${placeText(letter)}`, [letter])} ${link(letter)}`,
    ],
    ['Message', message, 'letter'],
    ['Reason', death, 'letter'],
  ];
  const button = (/** @type {string} */ verb) => html`
    <${Button} disabled=${!chosen.length && !queue.counts?.dead} onClick=${opens(ChangeDeadLetters, { verb, queue, chosen: chosen.length ? chosen : undefined })}>
      ${verb} ${chosen.length || 'all'}…
    <//>`;
  return html`
    <div class="split">
      <${Card} title="Dead letters" tools=${html`<${ShowCommand} action=${action} />${['Retry', 'Discard'].map(button)}`}>
        <${Loaded} result=${result}>${() => html`<${Table} columns=${columns} rows=${letters} empty="No dead letters to show." />${pager}`}<//>
      <//>
      ${topic && query.message && html`<${Detail} topic=${topic} place=${query.message} layout=${{}} />`}
    </div>`;
}
