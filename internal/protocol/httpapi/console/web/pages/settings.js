import { settings } from '../api/actions.js';
import { useData } from '../api/changes.js';
import { label } from '../lib/format.js';
import { needed } from '../lib/roles.js';
import { html } from '../lib/view.js';
import { ShowCommand } from '../ui/dialog.js';
import { Heading } from '../ui/layout.js';
import { Loaded, MissingRight } from '../ui/notice.js';
import { Filter, Table } from '../ui/table.js';

const columns = [
  ['Setting', ({ key }) => html`<code class="dim">${key}</code>`, 'setting'],
  ['Value', ({ value }) => html`<code>${label(value)}</code>`, 'wraps'],
];

function Settings({ q = '' }) {
  const matches = ({ key, value }) => `${key} ${value}`.toLowerCase().includes(q.trim().toLowerCase());
  const table = (data) => html`<${Table} key=${q} columns=${columns} rows=${data.settings.filter(matches)} empty="No setting matches." />`;
  return html`
    <div class="card">
      <div class="top row"><${Filter} name="Filter settings" /><${ShowCommand} action=${settings} /></div>
      <${Loaded} result=${useData(settings, ['cluster'])}>${table}<//>
    </div>`;
}

export function SettingsPage({ can, query }) {
  return html`
    <${Heading} title="Settings" note=${['In effect at this node, without secrets. A change needs a restart.']} />
    ${can.read_server ? html`<${Settings} q=${query.q} />` : html`<${MissingRight} to="see the settings" right=${needed.monitor} />`}`;
}
