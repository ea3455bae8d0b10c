// Small pictures of figures. The server keeps no history: a curve shows what this tab has seen.
import { clock } from '../lib/clock.js';
import { duration, number } from '../lib/format.js';
import { useStore } from '../lib/store.js';
import { html } from '../lib/view.js';

const remembered = 15 * 60_000;
const pauseMax = 60_000; // after a longer one a curve begins anew, or its line would claim what nobody saw
const seriesMax = 300;
const series = new Map();

function useSeries(id, value) {
  const time = useStore(clock);
  const known = series.get(id) ?? [];
  const points = known.at(-1)?.time > time - pauseMax ? known.filter((point) => point.time < time && point.time > time - remembered) : [];
  points.push({ time, value });
  series.delete(id); // the one that was not used for the longest comes first
  series.set(id, points);
  if (series.size > seriesMax) series.delete(series.keys().next().value);
  return points;
}

export function Curve({ id, value, large }) {
  const points = useSeries(id, value);
  const span = points.at(-1).time - points[0].time;
  const top = Math.max(...points.map((point) => point.value));
  const at = (x, y) => `${(100 * x).toFixed(1)},${(100 - (100 * y) / (top || 1)).toFixed(1)}`;
  const line = [...points.map((point) => at((point.time - points[0].time) / (span || 1), point.value)), at(1, value)].join(' ');
  const words = `From ${number(points[0].value)} to ${number(value)} in ${duration(span / 1000)}, at most ${number(top)}`;
  return html`
    <svg class=${large ? 'curve large' : 'curve'} viewBox="0 0 100 100" preserveAspectRatio="none" role="img">
      <title>${words}</title>
      <polygon points="0,100 ${line} 100,100" />
      <polyline points=${line} />
    </svg>
    ${large && html`<p class="dim">${words}</p>`}`;
}

export function Gauge({ part, whole }) {
  return html`<svg class="gauge" aria-hidden="true"><rect height="100%" width="${whole ? (100 * Math.max(part, 0)) / whole : 0}%" /></svg>`;
}

export const Age = ({ since }) => duration((useStore(clock) - Date.parse(since)) / 1000);
