// @ts-check
// The actions of backups and restores; see actions.js.
/** @import {Action, Backup} from './types.js' */
import { galgo } from '../lib/shell.js';

/** @type {Action} */
export const backupStatus = { path: ['backups'], command: galgo('backup status', [], { all: true }) };
/** @type {Action} */
export const createBackup = { method: 'POST', path: ['backups'], command: galgo('backup create') };

/** @type {(backup: Backup) => Action} */
export const switchPin = ({ number, id, pinned }) => ({
  method: pinned ? 'DELETE' : 'PUT',
  path: ['backups', String(number), 'pin'],
  command: galgo(pinned ? 'backup unpin' : 'backup pin', [id]),
});

/** @type {Action} */
export const restoreStatus = { path: ['restore'], command: galgo('restore status') };
/** @type {Action} */
export const cancelRestore = { method: 'DELETE', path: ['restore'], command: galgo('restore cancel') };
/** @type {Action} */
export const resumeRetention = { method: 'POST', path: ['restore', 'resume-retention'], body: {}, command: galgo('restore resume-retention') };
