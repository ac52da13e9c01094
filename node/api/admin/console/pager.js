// Turns the pages of a list.
import { h } from './dom.js';

/**
 * `previous` and `next`: {text, turn}, without `turn` if there is no such page. The buttons keep their places if the pager
 * is above the list. They keep the focus, which the attribute `disabled` would take.
 */
export function pagerView(previous, next, status) {
  const button = ({ text, turn }) => h('button', { 'aria-disabled': String(!turn), onclick: turn }, text);
  return h(
    'p',
    { class: 'pager turns' },
    button(previous),
    button(next),
    h('span', { class: 'soft', role: 'status' }, status),
  );
}
