// The time of the server, so that ages are right on a machine whose clock is not.
import { store, visible } from './store.js';

const skewIgnored = 5000; // the Date header has whole seconds, and was on its way for a while
let skew = 0;

export const now = () => Date.now() + skew;

export function setClock(dateHeader) {
  const difference = Date.parse(dateHeader) - Date.now();
  skew = Math.abs(difference) > skewIgnored ? difference : 0;
}

/** Changes each second while the tab is visible. */
export const clock = store(now());
setInterval(() => visible.value && clock.set(now()), 1000);

export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
