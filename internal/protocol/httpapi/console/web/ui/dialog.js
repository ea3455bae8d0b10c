// The one dialog that can be open, and the form that runs an action in it.
import { allKinds, changes } from '../api/changes.js';
import { urlOf } from '../api/http.js';
import { ask } from '../api/session.js';
import { label } from '../lib/format.js';
import { toHex } from '../lib/payload.js';
import { curl } from '../lib/shell.js';
import { store, useStore } from '../lib/store.js';
import { html, useLayoutEffect, useMemo, useRef, useState } from '../lib/view.js';
import { attempt, Button, Copy, Field } from './controls.js';
import { deletes, Loss } from './loss.js';
import { Failure, tell } from './notice.js';

const shown = store(undefined);

/** Returns a handler that opens a component whose root is a Dialog. */
export const opens = (component, props) => () => shown.set(html`<${component} key=${{}} ...${props} />`);

export function closeDialog() {
  document.querySelector('dialog')?.close(); // gives the focus back
  shown.set(undefined);
}

export const OpenDialog = () => useStore(shown);

export function Dialog({ title, children }) {
  const element = useRef();
  useLayoutEffect(() => {
    element.current.showModal();
    element.current.querySelector('input, textarea, select')?.focus();
  }, []);
  return html`
    <dialog ref=${element} aria-label=${title} onCancel=${closeDialog}>
      <div class="stack">
        <div class="row"><h2>${title}</h2><${Button} class="quiet" icon="close" name="Close" onClick=${closeDialog} /></div>
        ${children}
      </div>
    </dialog>`;
}

function Command({ name, text }) {
  return html`
    <div class="command" role="group" aria-label=${name}>
      <div class="row"><span class="grow dim">${name}</span><${Copy} name="Copy" text=${text} /></div>
      <pre tabindex="0">${text}</pre>
    </div>`;
}

export function Commands({ action }) {
  const lines = (line) => [action, action.sequel].filter(Boolean).map(line).join(' &&\n');
  return html`
    <div class="stack tight">
      ${action.command && html`<${Command} name="Command line" text=${lines((step) => step.command)} />`}
      <${Command} name="HTTP request" text=${lines((step) => curl(step, urlOf(step)))} />
      <p class="dim">
        ${action.command ? 'galgo uses the server of GALGO_ADDRESS or of its context. ' : 'galgo has no command for exactly this. '}
        <code>galgo token create NAME</code> makes a token.
      </p>
    </div>`;
}

const CommandDialog = ({ action }) => html`<${Dialog} title="The same from a shell"><${Commands} action=${action} /><//>`;

export function ShowCommand({ action }) {
  return html`
    <${Button} class="quiet" icon="command" name="Command" onClick=${opens(CommandDialog, { action })}><span class="wide">Command</span><//>`;
}

async function perform(action, once) {
  const answer = await performFirst(action, once);
  if (!action.sequel) return answer;
  try {
    return await ask(action.sequel, { once: `${once}-sequel` });
  } catch (refusal) {
    refusal.message = `only ${action.effect}; for the rest, ${refusal.message}`;
    action.onEffect?.();
    changes.set([...allKinds, 'own']);
    throw refusal;
  }
}

async function performFirst(action, once) {
  try {
    return await ask(action, { once });
  } catch (refusal) {
    if (refusal.status !== 404 || !action.prerequisite) throw refusal;
    await ask(action.prerequisite);
    return ask(action, { once: `${once}-2` }); // The first key stands for the refusal.
  }
}

/**
 * Runs an action. After a lost answer the same action has the same key, so a second click does not do it twice.
 * If its forecast finds messages that it would delete, the first run only returns them as loss.
 */
function useAction(action, done, onDoubt) {
  const [{ busy, error }, setState] = useState({});
  const [refusals, setRefusals] = useState(0);
  const [foreseen, setForeseen] = useState({});
  const request = JSON.stringify(action.value);
  const loss = foreseen.request === request ? foreseen.loss : undefined;
  const once = useMemo(() => toHex(crypto.getRandomValues(new Uint8Array(16)), ''), [request, refusals]);
  const run = async () => {
    if (action.error) return setState({ error: action.error });
    const dialog = shown.value;
    setState({ busy: true });
    onDoubt?.(true);
    try {
      if (action.value.forecast && !loss) {
        const effect = await ask(action.value.forecast);
        if (shown.value !== dialog) return; // It was cancelled meanwhile.
        if (deletes(effect)) {
          setForeseen({ request, loss: effect });
          return setState({});
        }
      }
      const answer = await perform(action.value, once);
      if (shown.value === dialog) closeDialog();
      done(answer);
      changes.set([...allKinds, 'own']);
    } catch (refusal) {
      if (shown.value !== dialog) tell(refusal.message);
      if (!refusal.passing) setRefusals(refusals + 1);
      onDoubt?.(refusal.passing);
      setState({ error: refusal });
    }
  };
  return { busy, error, loss, run };
}

// A page does not show how many spaces a name has, nor how its accents are encoded.
const asSeen = (name) => label(name).normalize().replace(/\s+/g, ' ').trim();

/**
 * build returns the action, or throws what is wrong with the form. confirm is a name that the user has to type.
 * confirmLoss is that name if the forecast of the action finds messages that it would delete.
 * reword turns a refusal, which is written for users of the API, into {message, next} for this form.
 * onDoubt learns whether the last try may have taken effect. While it may, only an edit must change what build returns.
 */
export function ActionDialog({ title, verb, build, done, onDoubt, reword = (error) => error, confirm, confirmLoss, ready = true, children }) {
  const action = attempt(build);
  const { busy, error, loss, run } = useAction(action, done, onDoubt);
  const [typed, setTyped] = useState('');
  const foot = useRef();
  // Each loss is confirmed by itself.
  useLayoutEffect(() => {
    if (!loss) return;
    setTyped('');
    foot.current.querySelector('input').focus();
  }, [loss]);
  const name = loss ? confirmLoss : confirm;
  const allowed = ready && !busy && (!name || (typed !== '' && asSeen(typed) === asSeen(name)));
  const submit = (event) => {
    event.preventDefault();
    if (allowed) run();
  };
  const prompt = name && html`Type <code class="typed">${label(name)}</code> to confirm`;
  return html`
    <${Dialog} title=${title}>
      <form class="stack" onSubmit=${submit}>
        ${children}
        <details>
          <summary>The same from a shell</summary>
          ${action.value ? html`<${Commands} action=${action.value} />` : html`<p>${action.error.message}</p>`}
        </details>
        <div class="stack foot" ref=${foot}>
          ${loss && html`<${Loss} effect=${loss} />`}
          ${name && html`<${Field} label=${prompt} value=${typed} onInput=${(event) => setTyped(event.target.value)} />`}
          <${Failure} error=${error && reword(error)} />
          <div class="row buttons">
            <${Button} onClick=${closeDialog}>Cancel<//>
            <${Button} type="submit" class=${name ? 'primary critical' : 'primary'} disabled=${!allowed}>${loss ? `${verb} and delete` : verb}<//>
          </div>
        </div>
      </form>
    <//>`;
}
