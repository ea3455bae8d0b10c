// @ts-check
// The changes of backups and restores.
/** @import {Backup} from '../api/types.js' */
import { cancelRestore, createBackup, resumeRetention, switchPin } from '../api/backups.js';
import { count } from '../lib/format.js';
import { html } from '../lib/view.js';
import { ActionDialog } from '../ui/dialog.js';
import { Notice, tell } from '../ui/notice.js';

export const CreateBackup = () => html`
  <${ActionDialog} title="Back up now" verb="Back up" build=${() => createBackup} done=${() => tell('A backup is requested.')}>
    <p>It will have everything that is acknowledged now, and uploads only what the store lacks. Clients keep working.</p>
  <//>`;

/** @param {{backup: Backup}} props */
export function PinBackup({ backup }) {
  const [verb, effect] = backup.pinned
    ? ['Unpin', 'It may expire with the next backup, and is then deleted from the store.']
    : ['Pin', 'It does not expire until it is unpinned.'];
  const done = () => tell(`Backup ${backup.number} is ${verb.toLowerCase()}ned.`);
  return html`<${ActionDialog} title="${verb} backup ${backup.number}" verb=${verb} build=${() => switchPin(backup)} done=${done}><p>${effect}</p><//>`;
}

export const CancelRestore = () => html`
  <${ActionDialog} title="Cancel the restore" verb="Cancel the restore" build=${() => cancelRestore} done=${() => tell('The restore is cancelled.')}>
    <p>Everything that it has created so far is removed. The backup stays, so you can start again.</p>
  <//>`;

/** @param {{topics: number}} props */
export const ResumeRetention = ({ topics }) => html`
  <${ActionDialog} title="Resume retention" verb="Resume" confirm="resume" build=${() => resumeRetention} done=${() => tell('Retention is resumed.')}>
    <${Notice} tone="warning" title="Old messages of ${count(topics, 'restored topic')} may be deleted at once">
      Restored messages keep their times. First raise the expiry and the size limit of a topic whose messages you still need.
    <//>
  <//>`;
