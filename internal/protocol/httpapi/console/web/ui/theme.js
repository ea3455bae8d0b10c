// Light or dark: as the system has it, unless the user has chosen the other.
import { saved } from '../lib/store.js';

const theme = saved('theme', 'system');

function apply() {
  document.documentElement.dataset.theme = theme.value;
}

theme.subscribe(apply);
apply();

export function switchTheme() {
  const other = matchMedia('(prefers-color-scheme: dark)').matches ? 'light' : 'dark';
  theme.set(theme.value === other ? 'system' : other);
}
