// Requests to the server. A request is {method, path, query, body}, and its path a list of parts. A text in csv replaces the body.
import { absolute, queryString } from '../lib/address.js';
import { setClock } from '../lib/clock.js';

/** An error of the API, with the next step. Its status is 0 if no answer came. */
export class Refusal extends Error {
  constructor(status, { reason, next, code }) {
    super(reason ?? `the server responded with status ${status}`);
    Object.assign(this, { status, next, codeName: code, passing: status === 0 || status > 500 });
  }
}

// Browsers drop . and .. from a path however they are escaped; the API takes %FF before them.
const encode = (part) => (/^\.\.?$/.test(part) ? `%FF${part}` : encodeURIComponent(part));

export const urlOf = ({ base = 'v1', path, query }) => absolute(`${base}/${path.map(encode).join('/')}${queryString(query)}`);

export function unanswered() {
  throw new Refusal(0, { reason: 'the server does not answer', next: 'check that it runs, or open the console of another node' });
}

/** Returns a successful response, or throws a Refusal. */
export async function send(request, { token, signal, once } = {}) {
  const headers = {
    ...(token && { Authorization: `Bearer ${token}` }),
    ...(once && { 'Idempotency-Key': once }),
    ...(request.body && { 'Content-Type': 'application/json' }),
    ...(request.csv && { 'Content-Type': 'text/csv' }),
  };
  const options = { method: request.method, body: request.csv ?? JSON.stringify(request.body), headers, signal, cache: 'no-store' };
  const response = await fetch(urlOf(request), options).catch(unanswered);
  setClock(response.headers.get('Date'));
  if (!response.ok) throw new Refusal(response.status, await response.json().catch(() => ({})));
  return response;
}
