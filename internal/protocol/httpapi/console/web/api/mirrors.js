// @ts-check
// The actions of mirrors; see actions.js.
/** @import {Action} from './types.js' */
import { galgo } from '../lib/shell.js';

/** @type {Action} */
export const listMirrors = { path: ['mirrors'], command: galgo('mirror list') };

/** @type {(name: string) => Action} */
export const mirrorStatus = (name) => ({ path: ['mirrors', name], command: galgo('mirror status', [name]) });
