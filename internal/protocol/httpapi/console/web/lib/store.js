// Values that live outside of components, and render those that use them when they change.
import { useLayoutEffect, useState } from './view.js';

export function store(initial) {
  const listeners = new Set();
  return {
    value: initial,
    set(value) {
      this.value = value;
      for (const listener of [...listeners]) listener(value);
    },
    /** Returns the function that unsubscribes. */
    subscribe(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
}

export function useStore(source) {
  const [, update] = useState(source.value);
  useLayoutEffect(() => {
    update(source.value);
    return source.subscribe(update);
  }, [source]);
  return source.value;
}

/** A store that the browser keeps, and that all its tabs share. */
export function saved(name, fallback) {
  const key = `galgo:${location.pathname}:${name}`;
  const load = () => {
    try {
      return JSON.parse(localStorage.getItem(key)) ?? fallback;
    } catch {
      return fallback;
    }
  };
  const kept = store(load());
  kept.subscribe((value) => {
    try {
      const text = JSON.stringify(value);
      if (text !== JSON.stringify(load())) localStorage.setItem(key, text);
    } catch {
      // Storage is blocked or full: the value lasts as long as the tab.
    }
  });
  addEventListener('storage', (event) => event.key === key && kept.set(load()));
  return kept;
}

export const visible = store(!document.hidden);
document.addEventListener('visibilitychange', () => visible.set(!document.hidden));

/** Resolves when the tab is visible. */
export function whenVisible() {
  return new Promise((resolve) => {
    if (visible.value) return resolve();
    const unsubscribe = visible.subscribe((shown) => shown && unsubscribe() && resolve());
  });
}
