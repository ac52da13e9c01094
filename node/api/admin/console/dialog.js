// Dialogs, such as a question before something changes.
import { h } from './dom.js';

/** For a button of a dialog. */
export const closeWith = (answer) => (event) => event.target.closest('dialog').close(answer);

export const closeDialog = () => document.querySelector('dialog[open]')?.close('');

/** Resolves to the answer with which the dialog was closed. It replaces any other, and belongs to the present address. */
export function showDialog(dialog) {
  return new Promise((resolve) => {
    const { hash } = location;
    const withdraw = () => location.hash !== hash && dialog.close('');
    addEventListener('hashchange', withdraw);
    dialog.addEventListener('close', () => {
      removeEventListener('hashchange', withdraw);
      dialog.remove();
      resolve(dialog.returnValue);
    });
    closeDialog();
    document.body.append(dialog);
    dialog.showModal();
  });
}

/** Whether the user chose `action`, and not `dismiss` or Escape. */
export async function confirmed({ title, text, action, dismiss }) {
  const dialog = h(
    'dialog',
    { 'aria-labelledby': 'question' },
    h('h2', { id: 'question' }, title),
    h('p', null, text),
    h(
      'div',
      { class: 'buttons' },
      h('button', { onclick: closeWith('') }, dismiss),
      h('button', { class: 'main', onclick: closeWith('yes') }, action),
    ),
  );
  return (await showDialog(dialog)) === 'yes';
}
