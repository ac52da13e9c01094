// Dialogs, such as a question before something changes.
import { h } from './dom.js';

/** For a button of a dialog. */
export const closeWith = (answer) => (event) => event.target.closest('dialog').close(answer);

/** Resolves to the answer with which the dialog was closed. A dialog belongs to the view on which it was opened. */
export function showDialog(dialog) {
  return new Promise((resolve) => {
    const withdraw = () => dialog.close('');
    addEventListener('hashchange', withdraw);
    dialog.addEventListener('close', () => {
      removeEventListener('hashchange', withdraw);
      dialog.remove();
      resolve(dialog.returnValue);
    });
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
