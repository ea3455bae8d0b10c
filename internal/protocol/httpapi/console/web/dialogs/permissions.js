// @ts-check
// Removing Iggy's permissions of a user. The console grants only roles.
/** @import {Grant, User} from '../api/types.js' */
import { useData } from '../api/changes.js';
import { getUser, removeRights } from '../api/users.js';
import { label } from '../lib/format.js';
import { remainingAccess, targetText } from '../lib/grant.js';
import { html } from '../lib/view.js';
import { tellAccess } from '../ui/access-notes.js';
import { useTicked } from '../ui/checkboxes.js';
import { ActionDialog } from '../ui/dialog.js';

/** @param {{user: User, grant: Grant}} props */
export function RemovePermissions({ user: opened, grant }) {
  /** @type {{data?: User, stale: boolean}} Others may grant something while the dialog is open. */
  const { data: user = opened } = useData(getUser(opened), ['metadata']);
  const [ticked, boxes] = useTicked('Permissions', grant.rights);
  const build = () => {
    if (ticked.length === 0) throw new Error('Tick what the user is to lose.');
    return removeRights(user, grant, ticked);
  };
  const done = () => tellAccess(user, 'The permissions are removed.', remainingAccess(user, grant, ticked));
  return html`
    <${ActionDialog} title="Remove permissions of ${label(user.name)}" verb="Remove" ready=${ticked.length > 0} build=${build} done=${done}>
      <p>On <strong>${label(targetText(grant))}</strong>, the user loses:</p>
      ${boxes}
      <p class="dim">The console cannot grant them again. If the user still needs the access, grant it a role first.</p>
    <//>`;
}
