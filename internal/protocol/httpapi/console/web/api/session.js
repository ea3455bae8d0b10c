// The login, and requests with it. All tabs share it, so that a pasted address opens without another password.
import { clock, now } from '../lib/clock.js';
import { parseMessages } from '../lib/json.js';
import { saved, whenVisible } from '../lib/store.js';
import { send, unanswered } from './http.js';

const renewRetry = 10_000;

/** {user, token, renewAt} when signed in; otherwise perhaps {ended}, the reason. */
export const session = saved('session', {});

async function login(base, action, body) {
  const { user_id, access_token } = await (await send({ method: 'POST', base, path: [action], body })).json();
  return { user: user_id, token: access_token.token, renewAt: now() + (access_token.expiry * 1000 - now()) / 4 };
}

/** Takes {username, password} or {token}. */
export async function signIn(credentials) {
  session.set(await login('token' in credentials ? 'personal-access-tokens' : 'users', 'login', credentials));
}

export function signOut() {
  const { token } = session.value;
  session.set({});
  return send({ method: 'DELETE', base: 'users', path: ['logout'] }, { token });
}

clock.subscribe(async (time) => {
  const { token, renewAt } = session.value;
  if (!token || time < renewAt) return;
  session.set({ ...session.value, renewAt: time + renewRetry });
  const renewed = await login('users', 'refresh-token', { token }).catch(() => undefined); // the old token holds until it expires
  if (renewed && session.value.token === token) session.set(renewed);
});

/** Sends a request once the tab is visible. Only a 401 ends the login. */
export async function open(request, options) {
  await whenVisible();
  const { token } = session.value;
  try {
    return await send(request, { ...options, token });
  } catch (error) {
    if (error.status === 401 && token && session.value.token === token) session.set({ ended: error.message });
    throw error;
  }
}

/** Is open, and returns the JSON of the answer. That of a request with decode=true has exact numbers in its payloads. */
export async function ask(request, options) {
  const response = await open(request, options);
  if (response.status === 204) return undefined;
  return (request.query?.decode ? response.text().then(parseMessages) : response.json()).catch(unanswered);
}
