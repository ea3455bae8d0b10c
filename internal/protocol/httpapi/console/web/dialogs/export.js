// The hits of a search as JSON lines, as the server writes them: whole, and fit to be sent again.
import { read, withQuery } from '../api/actions.js';
import { useTask } from '../api/changes.js';
import { open } from '../api/session.js';
import { save } from '../lib/export.js';
import { count, number, size } from '../lib/format.js';
import { html, useState } from '../lib/view.js';
import { mergeReports, Report } from '../messages/report.js';
import { Button } from '../ui/controls.js';
import { Commands, closeDialog, Dialog } from '../ui/dialog.js';
import { Failure } from '../ui/notice.js';

// The browser holds the file until it is saved.
const messagesMax = 100_000;
const bytesMax = 256 << 20;
const pieceMax = 10_000;

const nothing = { parts: [], messages: 0, bytes: 0, gaps: 0 };

async function collect(action, signal, report) {
  let found = nothing;
  try {
    while (!found.ended) {
      const response = await open(withQuery(action, { cursor: found.cursor, limit: Math.min(pieceMax, messagesMax - found.messages) }), { signal });
      const text = await response.text();
      const part = new Blob([text]);
      found = {
        parts: [...found.parts, part],
        messages: found.messages + text.split('\n').length - 1,
        bytes: found.bytes + part.size,
        gaps: found.gaps + Number(response.headers.get('Galgo-Gaps')),
        search: mergeReports(found.search, JSON.parse(decodeURIComponent(response.headers.get('Galgo-Search') ?? '{}'))),
        cursor: response.headers.get('Galgo-Cursor'),
        remaining: Number(response.headers.get('Galgo-Remaining')),
      };
      found.ended = found.remaining === 0 || found.messages >= messagesMax || found.bytes >= bytesMax;
      report(found);
    }
  } catch (error) {
    report({ ...found, error });
  }
}

function progress({ remaining, ended }) {
  if (remaining === undefined) return 'Reading…';
  if (remaining === 0) return 'The export is complete.';
  return `${number(remaining)} more are not scanned${ended ? `: a file is limited to ${count(messagesMax, 'message')} or ${size(bytesMax)}` : ' yet'}.`;
}

export function ExportHits({ topic, search }) {
  const decode = search.filter || search.contains || search.field ? true : undefined; // The list has searched decoded payloads too.
  const action = read(topic, { ...search, decode, format: 'ndjson', limit: pieceMax });
  const [found, setFound] = useState(nothing);
  useTask((signal) => collect(action, signal, setFound), []);
  const finish = () => {
    save(`${topic.full_name}.jsonl`, found.parts);
    closeDialog();
  };
  return html`
    <${Dialog} title="Export as JSON lines">
      <p role="status"><strong>${count(found.messages, 'message')}, ${size(found.bytes)}.</strong> ${progress(found)}</p>
      ${search.order === 'newest' && html`<p class="dim">The newest message comes first. For a file to import, choose From the start before you export.</p>`}
      ${found.gaps > 0 && html`<p class="warning toned">Some messages were deleted before they could be read.</p>`}
      <${Report} report=${found.search} />
      <${Failure} error=${found.error} />
      <details><summary>From a shell, where curl gets the first page</summary><${Commands} action=${action} /></details>
      <div class="row buttons">
        <${Button} onClick=${closeDialog}>Cancel<//>
        <${Button} class="primary" icon="download" disabled=${found.messages === 0} onClick=${finish}>
          ${found.ended ? 'Save' : 'Stop and save'}
        <//>
      </div>
    <//>`;
}
