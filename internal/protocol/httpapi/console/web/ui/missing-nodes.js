// @ts-check
/** @import {ReportingNode} from '../api/types.js' */
import { label } from '../lib/format.js';
import { html } from '../lib/view.js';
import { Notice } from './notice.js';

/**
 * Names the nodes whose rows a list lacks.
 * @param {{nodes: ReportingNode[]}} props
 */
export function MissingNodes({ nodes }) {
  const reasons = nodes
    .filter((node) => !node.answered || node.disabled)
    .map((node) => `Node ${label(node.name)} ${node.answered ? 'has its audit log turned off' : 'does not respond'}. `);
  return reasons.length > 0 && html`<${Notice} tone="warning" title="This list is incomplete">${reasons}<//>`;
}
