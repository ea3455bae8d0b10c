// Copies the libraries of the console, unchanged, from the packages that package.json pins. With --check it only compares.
import { readFileSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';

const libraries = {
  preact: ['dist/preact.mjs', 'hooks/dist/hooks.mjs'],
  htm: ['dist/htm.mjs'],
  '@msgpack/msgpack': ['dist.umd/msgpack.min.js'],
};

function place(name, text) {
  const target = new URL(`../../internal/protocol/httpapi/console/web/third-party/${name}`, import.meta.url);
  if (!process.argv.includes('--check')) writeFileSync(target, text);
  else if (readFileSync(target, 'utf8') !== text) throw new Error(`${name} differs from its package: run npm run vendor`);
}

const licences = [];
for (const [name, files] of Object.entries(libraries)) {
  const read = (file) => readFileSync(new URL(`node_modules/${name}/${file}`, import.meta.url), 'utf8');
  for (const file of files) place(basename(file), read(file));
  licences.push(`== ${name} ${JSON.parse(read('package.json')).version}: ${files.join(', ')}\n\n${read('LICENSE')}`);
}
place('LICENSES.txt', licences.join('\n'));
