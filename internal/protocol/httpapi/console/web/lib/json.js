// JSON as tokens of its own text. Parsing and printing it again would round large numbers, reorder keys and drop repeated ones.

const indentMax = 40;

export function isJSON(text) {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

function stringEnd(text, from) {
  let at = from;
  while (at < text.length && text[at] !== '"') at += text[at] === '\\' ? 2 : 1;
  return at + 1;
}

function valueEnd(text, from) {
  const next = /[{}[\],"]/g;
  next.lastIndex = from;
  for (let depth = 0, found = next.exec(text); found; found = next.exec(text)) {
    if (found[0] === '"') next.lastIndex = stringEnd(text, next.lastIndex);
    else if ('{['.includes(found[0])) depth++;
    else if (depth === 0) return found.index;
    else if (found[0] !== ',') depth--;
  }
  return text.length;
}

/** Parses a response with messages, in which the value of each member "json" stays its text. */
export function parseMessages(text) {
  const member = '"json":';
  const parts = [];
  let done = 0;
  for (let at = text.indexOf(member); at >= 0; at = text.indexOf(member, done)) {
    const from = at + member.length;
    parts.push(text.slice(done, from));
    done = valueEnd(text, from);
    parts.push(JSON.stringify(text.slice(from, done)));
  }
  return JSON.parse(parts.join('') + text.slice(done));
}

function kindOf(token) {
  if ('{}[],:'.includes(token)) return 'sign';
  return /^[-\d]/.test(token) ? 'number' : 'word';
}

/** A string with the letters that its escapes stand for. Quotes, backslashes and control characters stay escaped. */
const unescaped = (string) =>
  string.replace(/(?:\\u[\da-fA-F]{4})+|\\./g, (escapes) => (escapes.length > 2 ? JSON.stringify(JSON.parse(`"${escapes}"`)).slice(1, -1) : escapes));

/** Yields {kind, text} for JSON or a first part of it. */
export function* tokens(json) {
  const next = /[{}[\],:"]|[^\s{}[\],:"]+/g;
  const colon = /\s*:/y;
  for (let found = next.exec(json); found; found = next.exec(json)) {
    if (found[0] !== '"') {
      yield { kind: kindOf(found[0]), text: found[0] };
      continue;
    }
    next.lastIndex = colon.lastIndex = stringEnd(json, next.lastIndex);
    yield { kind: colon.test(json) ? 'key' : 'string', text: unescaped(json.slice(found.index, next.lastIndex)) };
  }
}

/** Tokens for a row: one line, and plain keys without their quotes. */
export function oneLine(json) {
  return Array.from(tokens(json), ({ kind, text }) => {
    if (kind === 'key') return { kind, text: text.replace(/^"([\w.-]+)"$/, '$1') };
    return { kind, text: text === ',' || text === ':' ? `${text} ` : text };
  });
}

/** Tokens with line breaks and indentation. */
export function indented(json) {
  const out = [];
  let depth = 0;
  let last = '';
  for (const token of tokens(json)) {
    const opened = last === '{' || last === '[';
    const closes = token.text === '}' || token.text === ']';
    depth += opened - closes;
    if (opened !== closes || last === ',') out.push({ text: `\n${'  '.repeat(Math.min(depth, indentMax))}` });
    if (last === ':') out.push({ text: ' ' });
    out.push(token);
    last = token.text;
  }
  return out;
}
