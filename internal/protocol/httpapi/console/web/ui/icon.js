import { html } from '../lib/view.js';

const ring = 'M8 1.75a6.25 6.25 0 1 0 0 12.5a6.25 6.25 0 0 0 0-12.5';

const paths = {
  close: 'M4 4l8 8M12 4l-8 8',
  columns: 'M2 3h12v10H2zM6 3v10M10 3v10',
  command: 'M2.5 4l4 4-4 4M8.5 12.5h5',
  copy: 'M5.5 5.5h8v8h-8zM10.5 2.5h-8v8',
  critical: `${ring}M8 4.75v3.75M8 11v.1`,
  down: 'M8 3.5v9M4.5 9l3.5 3.5L11.5 9',
  download: 'M8 2.5v7.5M5 7.5l3 3 3-3M3 13.5h10',
  good: `${ring}M5.25 8.25l2 2 3.5-4`,
  info: `${ring}M8 7.5v3.75M8 5v.1`,
  keys: 'M1.5 4h13v8.5h-13zM4.5 6.75h.1M8 6.75h.1M11.5 6.75h.1M5 10h6',
  leave: 'M6.5 2.5h-4v11h4M6.5 8h7M11 5l3 3-3 3',
  link: 'M6 10l4-4M7.25 4.25l1-1a3.1 3.1 0 0 1 4.5 4.5l-1 1M8.75 11.75l-1 1a3.1 3.1 0 0 1-4.5-4.5l1-1',
  lock: 'M3.5 7h9v6.5h-9zM5.5 7V5a2.5 2.5 0 0 1 5 0v2',
  pause: 'M5.5 3.5v9M10.5 3.5v9',
  play: 'M4.5 3l8 5-8 5z',
  plus: 'M8 3.5v9M3.5 8h9',
  send: 'M14 2L2 6.5l5 2.5 2.5 5zM14 2L7 9',
  sort: 'M5 6l3-3 3 3M5 10l3 3 3-3',
  theme: 'M13.5 9.5a5.75 5.75 0 1 1-7-7a5.2 5.2 0 0 0 7 7z',
  up: 'M8 12.5v-9M4.5 7L8 3.5 11.5 7',
  warning: 'M8 2l6.5 11.5h-13zM8 6.5v3M8 11.5v.1',
};

export const Icon = ({ name }) => html`<svg class="icon" viewBox="0 0 16 16" aria-hidden="true"><path d=${paths[name]} /></svg>`;
