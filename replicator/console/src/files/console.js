// Starts the console, and passes each event to the module that handles it.

import { download } from './calls.js';
import { copy } from './commands.js';
import { onDialogInput, openDialog, submitDialog } from './dialogs.js';
import { onFormInput, submitForm } from './form.js';
import { announce, askForToken, byId, filter, refresh, start } from './page.js';
import { onSelect } from './selection.js';
import { couldBeToken, shareToken, signOut, token } from './token.js';

document.documentElement.classList.add('has-script');

function onButton(button) {
  if (button.dataset.dialog) openDialog(byId(button.dataset.dialog));
  else if ('close' in button.dataset) button.closest('dialog').close();
  else if ('copy' in button.dataset) copy(button);
  else if (button.id === 'sign-out') signOut();
}

function onSignIn() {
  byId('token').reset();
  byId('token').hidden = true;
  refresh();
}

function signIn(text) {
  if (!couldBeToken(text)) return askForToken('The token is wrong: a token has only ASCII letters, digits and punctuation.');
  token.set(text);
  onSignIn();
}

function onLink(link, event) {
  if (link.download) {
    event.preventDefault();
    download(link).catch((error) => announce(`Not downloaded: ${error.message}`, [], 'error'));
  } else if ('inPlace' in link.dataset && !event.ctrlKey && !event.metaKey && !event.shiftKey) {
    event.preventDefault();
    history.replaceState(null, '', link.href);
    refresh();
  }
}

document.addEventListener('click', (event) => {
  const pressed = event.target.closest?.('button, a');
  if (pressed?.matches('button')) onButton(pressed);
  else if (pressed) onLink(pressed, event);
});

document.addEventListener('input', ({ target }) => {
  if (target.form?.matches('#flow-form')) onFormInput(target.form, target);
  else if (target.form?.matches('[role=search]')) filter(target.form);
  else if (target.matches('[data-select], #select-all')) onSelect(target);
  else if (target.closest('dialog')) onDialogInput(target.form, target);
});

document.addEventListener('submit', (event) => {
  const form = event.target;
  event.preventDefault();
  const isDry = event.submitter?.value === 'preview';
  if (form.matches('#flow-form')) submitForm(form, isDry);
  else if (form.closest('dialog')) submitDialog(form, isDry);
  else if (form.matches('[role=search]')) filter(form);
  else signIn(byId('token-text').value.trim());
});

// A browser can't point at a wrong value in a folded section.
document.addEventListener('invalid', ({ target }) => target.closest('details')?.setAttribute('open', ''), true);
document.addEventListener('visibilitychange', refresh);
shareToken(onSignIn);
start();
