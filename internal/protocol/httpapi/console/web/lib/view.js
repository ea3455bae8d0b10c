// Preact with tagged templates. A value in a template becomes text or an attribute, never markup.
import htm from '../third-party/htm.mjs';
import { h } from '../third-party/preact.mjs';

export { useEffect, useErrorBoundary, useId, useLayoutEffect, useMemo, useRef, useState } from '../third-party/hooks.mjs';
export { render } from '../third-party/preact.mjs';

/** @type {(strings: TemplateStringsArray, ...values: unknown[]) => unknown} */
export const html = htm.bind(h);
