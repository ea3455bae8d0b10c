// @ts-check
// Creating and deleting an access token.
/** @import {Token, User} from '../api/types.js' */
import { useData } from '../api/changes.js';
import { createToken, deleteToken, listTokens } from '../api/users.js';
import { label } from '../lib/format.js';
import { html } from '../lib/view.js';
import { Button, Copy, Field, useForm } from '../ui/controls.js';
import { ActionDialog, closeDialog, Dialog, opens } from '../ui/dialog.js';
import { Notice, tell } from '../ui/notice.js';

/** @param {{name: string, token: string}} props */
function Secret({ name, token }) {
  return html`
    <${Dialog} title="Token ${label(name)}">
      <${Notice} tone="warning" title="Copy it now">The server does not keep it, and cannot show it again.<//>
      <pre class="secret">${token}</pre>
      <div class="row buttons"><${Copy} name="Copy the token" text=${token}>Copy<//><${Button} class="primary" onClick=${closeDialog}>Done<//></div>
    <//>`;
}

/** @param {{user: User}} props */
export function NewToken({ user }) {
  const [values, bind] = useForm({ name: '', expiry: '' });
  const build = () => createToken(user, values.name.trim(), values.expiry.trim());
  const done = (/** @type {{name: string, token: string}} */ made) => opens(Secret, made)();
  return html`
    <${ActionDialog} title="New token for ${label(user.name)}" verb="Create" build=${build} done=${done}>
      <div class="row">
        <${Field} label="Name" required ...${bind('name')} />
        <${Field} label="Expires in" placeholder="never, or as 30 days" ...${bind('expiry')} />
      </div>
      <p class="dim">A token has all permissions of its user.</p>
    <//>`;
}

/**
 * The tokens that end if one is deleted: those that it has made, and theirs.
 * @type {(tokens: Token[], name: string) => string[]}
 */
function endingWith(tokens, name) {
  const ending = tokens.filter((token) => token.ends_with === name && !token.succeeds).map((token) => token.name);
  for (const parent of ending) ending.push(...tokens.filter((token) => token.ends_with === parent).map((token) => token.name));
  return ending;
}

/** @param {{user: User, token: Token}} props */
export function DeleteToken({ user, token: { name } }) {
  const { data, stale } = useData(listTokens(user), ['metadata']);
  /** @type {Token[]} */
  const tokens = data?.tokens ?? [];
  const others = endingWith(tokens, name).map(label).join(', ');
  const successor = tokens.find((token) => token.ends_with === name && token.succeeds);
  const done = () => tell(`The token ${label(name)} is deleted${others && `, and with it ${others}`}.`);
  return html`
    <${ActionDialog} title="Delete the token ${label(name)}" verb="Delete token" confirm=${name} ready=${!stale} build=${() => deleteToken(user, name)} done=${done}>
      <${Notice} tone="critical" title="This cannot be undone">
        Clients can no longer sign in with it.${others && ` These tokens end with it: ${others}.`}
      <//>
      ${successor && html`<p class="dim">${label(successor.name)} stays, and takes its place.</p>`}
    <//>`;
}
