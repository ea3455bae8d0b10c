// @ts-check
// The actions on queues, in the form of actions.js.
/** @import {Action, Place, QueueName} from './types.js' */
import { queuePath } from '../lib/address.js';
import { galgo } from '../lib/shell.js';

/** The changes after which queues are read again. Leases and delays end without an event. */
export const queueChanges = ['metadata', 'own', 'tick'];

/** @type {Action} */
export const listQueues = { path: ['queues'], command: galgo('queue list') };

/** @type {(queue: QueueName) => Action} */
export const getQueue = (queue) => ({ path: queuePath(queue), command: galgo('queue get', [queue.topic, queue.name]) });

/** @type {(queue: QueueName) => Action} */
export const listDeadLetters = (queue) => ({ path: [...queuePath(queue), 'dead-letters'], command: galgo('queue dead', [queue.topic, queue.name]) });

/** A dead letter as the commands name it. @type {(place: Place) => string} */
export const placeText = ({ partition, offset }) => `${partition}:${offset}`;

/** Without chosen ones it is for all. @type {(verb: string, queue: QueueName, chosen?: Place[]) => Action} */
export const changeDeadLetters = (verb, queue, chosen) => ({
  method: 'POST',
  path: [...queuePath(queue), 'dead-letters', verb],
  body: chosen ? { messages: chosen.map(({ partition, offset }) => ({ partition, offset })) } : { all: true },
  command: galgo(`queue ${verb}`, [queue.topic, queue.name, ...(chosen ?? []).map(placeText)], { all: !chosen }),
});
