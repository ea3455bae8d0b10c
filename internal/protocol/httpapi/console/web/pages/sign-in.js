import { signIn } from '../api/session.js';
import { sentence } from '../lib/format.js';
import { html, useLayoutEffect, useRef, useState } from '../lib/view.js';
import { Button, Field } from '../ui/controls.js';
import { Heading } from '../ui/layout.js';
import { Failure, Notice } from '../ui/notice.js';

const local = ['localhost', '127.0.0.1', '[::1]'].includes(location.hostname);

const TokenField = () => html`<${Field} label="Access token" name="token" type="password" required />`;

const PasswordFields = () => html`
  <${Field} label="User" name="username" autocomplete="username" required />
  <${Field} label="Password" name="password" type="password" autocomplete="current-password" required />`;

export function SignInPage({ ended }) {
  const form = useRef();
  const [byToken, setByToken] = useState(false);
  const [{ busy, error }, setState] = useState({});
  useLayoutEffect(() => form.current.elements[0].focus(), [byToken]);
  const submit = (event) => {
    event.preventDefault();
    const typed = Object.fromEntries(new FormData(form.current));
    setState({ busy: true });
    signIn(byToken ? { token: typed.token.trim() } : typed).catch((refusal) => setState({ error: refusal }));
  };
  return html`
    <main class="sign-in">
      <div class="brand"><img src="console/icon.svg" alt="" width="28" height="28" />galgo</div>
      <form class="card stack" ref=${form} onSubmit=${submit}>
        <${Heading} title="Sign in" note=${[location.host]} />
        ${ended && !error && html`<${Notice} title="You were signed out">${sentence(ended)}<//>`}
        <${byToken ? TokenField : PasswordFields} />
        <${Failure} error=${error} />
        <${Button} type="submit" class="primary" disabled=${busy}>Sign in<//>
        <${Button} class="quiet" onClick=${() => setByToken(!byToken)}>${byToken ? 'Use a password' : 'Use an access token'}<//>
      </form>
      ${local && html`<p class="dim">Unless you have set others, a new server on this machine has <code>iggy</code> as user and password.</p>`}
    </main>`;
}
