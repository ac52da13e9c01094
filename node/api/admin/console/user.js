// The user as whom the console reads objects and items.
import { h } from './dom.js';
import { forgetUser, setUser, userName } from './api.js';

export function signIn(readAgain, why = 'To access objects, sign in as a user with the required grants.') {
  const onsubmit = (event) => {
    event.preventDefault();
    setUser(event.target.elements.user.value.trim(), event.target.elements.password.value);
    readAgain();
  };
  const tried = userName();
  return h(
    'form',
    { class: 'sign-in', onsubmit },
    h('p', null, why),
    tried !== null && h('p', { class: 'problem', role: 'alert' }, 'The name or the password is wrong.'),
    h('label', null, 'User', h('input', { name: 'user', value: tried, autocomplete: 'username', required: true })),
    h('label', null, 'Password', h('input', { name: 'password', type: 'password', autocomplete: 'current-password' })),
    h('button', { class: 'main' }, 'Sign in'),
  );
}

export function userView(readAgain) {
  const onclick = () => {
    forgetUser();
    readAgain();
  };
  const name = userName();
  return h(
    'p',
    { class: 'soft' },
    name !== null && [
      'Signed in as ',
      h('bdi', null, name),
      h('button', { class: 'quiet', onclick }, 'Change the user'),
    ],
  );
}

export const problemView = (problem) => h('p', { class: 'problem', role: 'alert' }, problem.message);
