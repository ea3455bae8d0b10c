// @ts-check
/** @import {ACL} from '../api/types.js' */
import { addACL, operations, removeACL } from '../api/acls.js';
import { label } from '../lib/format.js';
import { aclText } from '../lib/grant.js';
import { html } from '../lib/view.js';
import { Field, useForm } from '../ui/controls.js';
import { ActionDialog } from '../ui/dialog.js';
import { tell } from '../ui/notice.js';

const effects = Object.entries({ allow: 'Allow', deny: 'Deny' });
const resources = Object.entries({
  topic: 'Topic',
  group: 'Consumer group',
  transactional_id: 'Transactional id',
  subject: 'Subject',
  cluster: 'Cluster',
});
const patterns = Object.entries({ literal: 'The whole name', prefix: 'A prefix' });

export function NewACL() {
  const [values, bind] = useForm({ user: '', effect: 'allow', operation: 'Read', resource: 'topic', pattern: 'literal', name: '', host: '' });
  const offered = operations[values.resource];
  const operation = offered.includes(values.operation) ? values.operation : offered[0];
  const named = values.resource !== 'cluster';
  const build = () => {
    if (!values.user.trim()) throw new Error('Name a user, or * for all.');
    if (named && !values.name.trim()) throw new Error('Give a name, or * for all.');
    return addACL({
      principal: `User:${values.user.trim().replace(/^User:/, '')}`,
      operation,
      resource: values.resource,
      name: named ? values.name.trim() : '',
      prefixed: named && values.pattern === 'prefix',
      deny: values.effect === 'deny',
      host: values.host.trim(),
    });
  };
  const done = (/** @type {{acls: ACL[]}} */ { acls: [{ warning }] }) => tell(`The ACL is added${warning ? `. Warning: ${warning}` : ''}.`);
  const name = html`
    <div class="row">
      <${Field} label="Name" placeholder="* for all" ...${bind('name')} />
      <${Field} label="Match" options=${patterns} ...${bind('pattern')} />
    </div>`;
  return html`
    <${ActionDialog} title="New ACL" verb="Add" build=${build} done=${done}>
      <${Field} label="User" placeholder="* for all" ...${bind('user')} />
      <div class="row">
        <${Field} label="Effect" options=${effects} ...${bind('effect')} />
        <${Field} label="Resource" options=${resources} ...${bind('resource')} />
        <${Field} label="Operation" options=${offered.map((one) => [one, one])} ...${bind('operation')} value=${operation} />
      </div>
      ${named && name}
      <${Field} label="Host" placeholder="all; or an IP address or network" ...${bind('host')} />
    <//>`;
}

/** @param {{acl: ACL}} props */
export function RemoveACL({ acl }) {
  return html`
    <${ActionDialog} title="Remove an ACL of ${label(acl.principal)}" verb="Remove" build=${() => removeACL(acl)} done=${() => tell('The ACL is removed.')}>
      <p><strong>${acl.deny ? 'Deny' : 'Allow'} ${label(aclText(acl))}</strong></p>
      <p>${acl.deny ? 'Permissions and other ACLs can then allow this again.' : 'Permissions and other ACLs may still allow this.'}</p>
    <//>`;
}
