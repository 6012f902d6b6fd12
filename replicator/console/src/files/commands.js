// Command lines, as a shell reads them.

export const quoted = (word) => (/^[\w%+,.\/:=@-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`);

export const option = (name, value) => (value.startsWith('-') ? ` ${name}=${quoted(value)}` : ` ${name} ${quoted(value)}`);

/** Copies the command beside a button. */
export async function copy(button) {
  const code = button.parentElement.querySelector('code');
  try {
    await navigator.clipboard.writeText(code.textContent);
    button.textContent = 'Copied';
  } catch {
    // Only pages of this machine or with TLS may write to the clipboard.
    getSelection().selectAllChildren(code);
  }
}
