// @ts-check
/** @typedef {{mark: ' ' | '-' | '+', text: string}} Line */

// Beyond this, all from the first change to the last counts as replaced.
const cellsMax = 16 << 20;

/** At [i][j], how many lines a from i and b from j have in common. @type {(a: string[], b: string[]) => Uint16Array[]} */
function commonLengths(a, b) {
  const common = Array.from({ length: a.length + 1 }, () => new Uint16Array(b.length + 1));
  for (let i = a.length - 1; i >= 0; i--) {
    for (let j = b.length - 1; j >= 0; j--) common[i][j] = a[i] === b[j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1]);
  }
  return common;
}

/** @type {(mark: Line['mark'], lines: string[]) => Line[]} */
const marked = (mark, lines) => lines.map((text) => ({ mark, text }));

/** @type {(a: string[], b: string[]) => Line[]} */
function changes(a, b) {
  const common = a.length * b.length <= cellsMax && commonLengths(a, b);
  /** @type {Line[]} */
  const lines = [];
  let [i, j] = [0, 0];
  while (common && i < a.length && j < b.length) {
    if (a[i] === b[j]) {
      lines.push({ mark: ' ', text: a[i++] });
      j++;
    } else lines.push(common[i + 1][j] >= common[i][j + 1] ? { mark: '-', text: a[i++] } : { mark: '+', text: b[j++] });
  }
  return lines.concat(marked('-', a.slice(i)), marked('+', b.slice(j)));
}

/** Marks each line of two texts as kept, removed or added. @type {(from: string[], to: string[]) => Line[]} */
export function diff(from, to) {
  let [start, n, m] = [0, from.length, to.length];
  while (start < n && start < m && from[start] === to[start]) start++;
  while (n > start && m > start && from[n - 1] === to[m - 1]) [n, m] = [n - 1, m - 1];
  return marked(' ', from.slice(0, start)).concat(changes(from.slice(start, n), to.slice(start, m)), marked(' ', from.slice(n)));
}
