// The credentials of this tab. A page has one login for its whole life: each change of the credentials loads the page
// anew. So nothing that was read or typed outlives its login, whichever module keeps it, and no late answer reaches the
// next user.

const kToken = 'dynamo-token';
const kUser = 'dynamo-user';

// Headers take one character for each byte.
const asBytes = (text) => String.fromCharCode(...new TextEncoder().encode(text));
const stored = () => ({ token: sessionStorage.getItem(kToken), user: sessionStorage.getItem(kUser) });

/** Stores the credentials that `kubectl dynamo console` puts into the address, as #sign-in=TOKEN,USER. Both are in base64. */
function takeFromAddress() {
  const given = /^#sign-in=([A-Za-z\d+/=]*),([A-Za-z\d+/=]*)$/.exec(location.hash);
  if (!given) return;
  history.replaceState(null, '', '#overview');
  if (given[1]) sessionStorage.setItem(kToken, atob(given[1]).trim());
  if (given[2]) sessionStorage.setItem(kUser, given[2]);
}

takeFromAddress();

/** {token, user} as they are sent in headers; null for one that was not given. */
export const login = Object.freeze(stored());

/** null: no user was given. */
export const userName =
  login.user && new TextDecoder().decode(Uint8Array.from(atob(login.user).split(':')[0], (c) => c.charCodeAt(0)));

function startAfresh() {
  document.body.hidden = true; // The node may be slow to send the page.
  location.reload();
}

export function signInWithToken(token) {
  sessionStorage.setItem(kToken, asBytes(token));
  startAfresh();
}

export function signInAsUser(name, password) {
  sessionStorage.setItem(kUser, btoa(asBytes(`${name}:${password}`)));
  startAfresh();
}

export function signOutUser() {
  sessionStorage.removeItem(kUser);
  startAfresh();
}

export function signOut() {
  sessionStorage.removeItem(kToken);
  history.replaceState(null, '', '#overview'); // The address may name a key.
  signOutUser();
}

function followStorage() {
  takeFromAddress();
  const { token, user } = stored();
  if (token !== login.token || user !== login.user) startAfresh();
}

addEventListener('hashchange', followStorage);
// Back can restore a page from the browser's cache after a later page has changed the credentials.
addEventListener('pageshow', followStorage);
