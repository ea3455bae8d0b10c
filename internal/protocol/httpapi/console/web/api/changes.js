// The server tells when something has changed, and pages then ask again. This is the only lasting request of a tab, and a hidden
// tab has none: without HTTP/2 a browser has six connections to a server for all its tabs.
import { sleep } from '../lib/clock.js';
import { store, useStore, visible, whenVisible } from '../lib/store.js';
import { useEffect, useState } from '../lib/view.js';
import { ask, open } from './session.js';

const silenceMax = 75_000; // the server sends comments more often
const retryPause = 2000;
const restMax = 5000;
const tickPause = 3000;

export const allKinds = ['metadata', 'messages', 'cluster'];

/** The kinds of the last change. Beside those of the server there are heartbeat, own for an action of this tab, and tick. */
export const changes = store([]);

/** The error that keeps changes from coming, if any. */
export const outage = store(undefined);

function announce(line) {
  if (line.startsWith(':')) changes.set(['heartbeat']);
  if (line.startsWith('data:')) changes.set(JSON.parse(line.slice(5)).kinds ?? []); // the event that ends the stream has none
}

async function listen(query, signal) {
  const silence = new AbortController();
  const watch = () => setTimeout(() => silence.abort(), silenceMax);
  let timer = watch();
  try {
    const response = await open({ path: ['changes'], query }, { signal: AbortSignal.any([signal, silence.signal]) });
    outage.set(undefined);
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    for (let rest = ''; ;) {
      const { value, done } = await reader.read().catch(() => ({ done: true })); // the next attempt tells why
      if (done) return;
      clearTimeout(timer);
      timer = watch();
      const lines = (rest + value).split('\n');
      rest = lines.pop();
      lines.forEach(announce);
    }
  } finally {
    clearTimeout(timer);
  }
}

async function keepListening(query, signal) {
  while (!signal.aborted) {
    await listen(query, signal).catch((error) => signal.aborted || error.status === 401 || outage.set(error));
    await sleep(retryPause);
  }
}

/** Runs a task with a signal that aborts when the inputs change or the component goes. */
export function useTask(task, inputs) {
  useEffect(() => {
    const control = new AbortController();
    task(control.signal);
    return () => control.abort();
  }, inputs);
}

let ticksWanted = 0;
setInterval(() => ticksWanted > 0 && changes.set(['tick']), tickPause);

/** Has changes of the kind tick announced, for figures that change without an event. */
export function useTicks(wanted = true) {
  useEffect(() => {
    ticksWanted += wanted;
    return () => {
      ticksWanted -= wanted;
    };
  }, [wanted]);
}

export function useChanges(stream, topic) {
  const shown = useStore(visible);
  useTask((signal) => shown && keepListening({ stream, topic }, signal), [shown, stream, topic]);
}

/** Runs step now and after changes of the kinds, one at a time. It rests in between, the longer the slower the server is. */
export async function onChanges(kinds, signal, step, failed) {
  let wake;
  const unsubscribe = changes.subscribe((changed) => changed.some((kind) => kinds.includes(kind)) && wake());
  signal.addEventListener('abort', () => wake());
  while (!signal.aborted) {
    const changed = new Promise((resolve) => {
      wake = resolve;
    });
    await whenVisible();
    const begun = performance.now();
    try {
      await step();
    } catch (error) {
      if (!signal.aborted) failed(error);
      if (error.passing) setTimeout(wake, retryPause);
    }
    await Promise.all([changed, sleep(Math.min(performance.now() - begun, restMax))]);
  }
  unsubscribe();
}

/** Returns {data, error, stale} for a request, kept current. stale: they are still those of the request before. */
export function useData(request, kinds = ['metadata', 'messages']) {
  const key = JSON.stringify(request);
  const [state, setState] = useState({});
  useTask(
    (signal) => {
      const load = async () => setState({ key, data: await ask(request, { signal }) });
      const failed = (error) => setState((old) => ({ key, error, data: error.passing && old.key === key ? old.data : undefined }));
      if (request) onChanges(kinds, signal, load, failed);
    },
    [key],
  );
  return { ...state, stale: state.key !== key };
}
