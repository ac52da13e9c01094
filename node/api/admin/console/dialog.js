// A question before something changes.
import { h } from './dom.js';

/** Whether the user chose `action`, and not `dismiss` or Escape. */
export function confirmed({ title, text, action, dismiss }) {
  return new Promise((resolve) => {
    const close = (answer) => (event) => event.target.closest('dialog').close(answer);
    const dialog = h(
      'dialog',
      { 'aria-labelledby': 'question' },
      h('h2', { id: 'question' }, title),
      h('p', null, text),
      h(
        'div',
        { class: 'buttons' },
        h('button', { onclick: close('') }, dismiss),
        h('button', { class: 'main', onclick: close('yes') }, action),
      ),
    );
    // The question is about the view on which it was asked.
    const withdraw = () => dialog.close('');
    addEventListener('hashchange', withdraw);
    dialog.addEventListener('close', () => {
      removeEventListener('hashchange', withdraw);
      dialog.remove();
      resolve(dialog.returnValue === 'yes');
    });
    document.body.append(dialog);
    dialog.showModal();
  });
}
