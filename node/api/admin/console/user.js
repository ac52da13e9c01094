// The user as whom the console reads objects and items.
import { h } from './dom.js';
import { signInAsUser, signOutUser, userName } from './login.js';

/** The form for a request that the node has refused for its login. `fault`: what is wrong if the request had a user. */
export function signIn(
  why = 'To access objects, sign in as a user with the required grants.',
  fault = 'The name or the password is wrong.',
) {
  const onsubmit = (event) => {
    event.preventDefault();
    signInAsUser(event.target.elements.user.value.trim(), event.target.elements.password.value);
  };
  const hasTried = userName !== null;
  return h(
    'form',
    { class: 'sign-in', onsubmit },
    h('p', null, why),
    hasTried && h('p', { class: 'problem', role: 'alert' }, fault),
    h('label', null, 'User', h('input', { name: 'user', value: userName, autocomplete: 'username', required: true })),
    h(
      'label',
      null,
      'Password',
      h('input', { name: 'password', type: 'password', autocomplete: 'current-password', autofocus: hasTried }),
    ),
    h('button', { class: 'main' }, 'Sign in'),
  );
}

export const userView = () =>
  h(
    'p',
    { class: 'soft' },
    userName !== null && [
      'Signed in as ',
      h('bdi', null, userName),
      h('button', { class: 'quiet', onclick: signOutUser }, 'Change the user'),
    ],
  );

export const problemView = (problem) => h('p', { class: 'problem', role: 'alert' }, problem.message);
