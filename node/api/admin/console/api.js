// Requests to the admin API of the node that serves this page. Paths are relative, so that the page works behind a prefix.
import { login } from './login.js';

export class Refusal extends Error {
  /** `who`: whose credentials are missing or wrong: 'administrator', 'user with all grants', 'user' or null. */
  constructor(status, message, who) {
    super(message);
    this.status = status;
    this.who = who;
  }
}

async function refusalOf(response) {
  const { status, statusText, headers } = response;
  const text = (await response.text()).trim();
  let message = text;
  try {
    message = JSON.parse(text).error ?? text;
  } catch {
    // Answers of the client API are text.
  }
  // No error of a node is a page.
  if (headers.get('Content-Type')?.startsWith('text/html'))
    message = `a proxy responded with ${status} ${statusText}`.trim();
  return new Refusal(status, message || `HTTP status ${status}`, headers.get('Dynamo-Sign-In'));
}

/** For a success that no node has sent, such as the page on which a proxy asks for a password. */
export const notOfNode = ({ status }) => new Refusal(status, `a proxy, not the node, responded with ${status}`, null);

/** The response, if its status is one of `accept` or a success; otherwise throws a Refusal. */
export async function request(path, { accept = [], headers = {}, ...options } = {}) {
  const { token, user } = login;
  // See csrf_check.h. Authorization is left to proxies.
  const own = { 'Dynamo-Console': '1' };
  if (token) own['Admin-Authorization'] = `Bearer ${token}`;
  if (user && (!token || path.startsWith('client/'))) own['Client-Authorization'] = `Basic ${user}`;
  // The page's address may have a password for a proxy, which fetch refuses.
  const response = await fetch(new URL(path, location.origin + location.pathname), {
    cache: 'no-cache',
    signal: AbortSignal.timeout(20_000),
    headers: { ...headers, ...own },
    ...options,
  });
  if (response.redirected) throw new Refusal(response.status, 'a proxy redirects to another page', null);
  if (!response.ok && !accept.includes(response.status)) throw await refusalOf(response);
  return response;
}

/** Like request, but `status` is an answer too if its error matches `words`: a proxy can send any status. */
export async function requestOr(status, words, path, { accept = [], ...options } = {}) {
  const response = await request(path, { accept: [status, ...accept], ...options });
  if (response.status !== status) return response;
  const refusal = await refusalOf(response);
  if (!words.test(refusal.message)) throw refusal;
  return response;
}

/** The path of a resource of the client API, for percent-encoded parameters. Proxies would rewrite names in a path. */
export const byName = (resource, parameters) =>
  `client/by-name/${resource}?${Object.entries(parameters)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}=${value}`)
    .join('&')}`;

/** Like request, for a key: the status 404 means that it has no value, since any other 404 is thrown. */
export const requestKey = (path, options) => requestOr(404, /^not ?found$/, path, options);

/** The body of a response that a node sends as JSON. */
export async function jsonOf(response) {
  const text = await response.text();
  try {
    return JSON.parse(text);
  } catch {
    throw notOfNode(response);
  }
}

/** The body of a resource that is text, and no page. */
export async function getText(path) {
  const response = await request(path);
  if (response.headers.get('Content-Type')?.startsWith('text/html')) throw notOfNode(response);
  return response.text();
}

export const get = async (path) => jsonOf(await request(path));

export const put = async (path, body) =>
  jsonOf(
    await request(path, { method: 'PUT', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) }),
  );

/** Starts an operation of the admin API under a new id. */
export const start = (operation, nodeID) => {
  const id = `console-${Date.now().toString(36)}-${Math.floor(Math.random() * 1e6).toString(36)}`;
  return put(`${nodeID ? `nodes/${nodeID}/` : ''}operations/${id}`, operation);
};
