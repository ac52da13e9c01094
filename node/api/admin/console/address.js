// The address of what is shown: #VIEW/PART/PART?NAME=VALUE. The parts name a thing, and the parameters a search in it.

/** {path, parameters}. The path is still percent-encoded. */
export function currentAddress() {
  const [path, ...query] = location.hash.slice(1).split('?');
  return { path, parameters: new globalThis.URLSearchParams(query.join('?')) };
}

/** The value of a parameter is a text, which is left out if it is empty, or a list of texts. */
export function addressOf(path, parameters) {
  const pairs = Object.entries(parameters)
    .filter(([, value]) => value !== '')
    .flatMap(([name, value]) => [value].flat().map((each) => [name, each]));
  return pairs.length > 0 ? `${path}?${new globalThis.URLSearchParams(pairs)}` : path;
}

export const go = (address) => (location.hash = address);

/** Like go, but Back does not return to the present address, and the caller draws the page. */
export const replaceAddress = (address) => history.replaceState(null, '', `#${address}`);
