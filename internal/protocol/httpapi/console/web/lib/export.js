// Ways out of the page: the clipboard and files.

export async function copy(text) {
  if (navigator.clipboard) return navigator.clipboard.writeText(text);
  // Plain HTTP to another machine has no navigator.clipboard.
  const fill = (event) => {
    event.clipboardData.setData('text/plain', text);
    event.preventDefault();
  };
  document.addEventListener('copy', fill);
  const copied = document.execCommand('copy');
  document.removeEventListener('copy', fill);
  if (!copied) throw new Error('the browser refuses to copy');
}

export function save(name, parts) {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob(parts, { type: 'application/octet-stream' }));
  link.download = name.replace(/[^\p{L}\p{N}.-]+/gu, '_').slice(-100);
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
