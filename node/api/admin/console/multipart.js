// Reads the siblings in an answer of type multipart/mixed. The values may be any bytes, and are not copied.

const latin1 = (bytes) => {
  let text = '';
  for (let at = 0; at < bytes.length; at += 0x8000) text += String.fromCharCode(...bytes.subarray(at, at + 0x8000));
  return text;
};

/** Where the ASCII `text` next begins in `bytes`, or -1. */
function find(bytes, text, from) {
  for (let at = from; at + text.length <= bytes.length; at++) {
    let equal = 0;
    while (equal < text.length && bytes[at + equal] === text.charCodeAt(equal)) equal++;
    if (equal === text.length) return at;
  }
  return -1;
}

export const isMetadata = ([name]) => /^x-riak-(meta|index)-/i.test(name);

function parsePart(part) {
  const end = find(part, '\r\n\r\n', 0);
  const lines = latin1(part.subarray(2, end)).split('\r\n');
  const fields = lines.map((line) => line.match(/^([^:]*): *(.*)$/s).slice(1));
  return { headers: new Headers(fields.filter((field) => !isMetadata(field))), fields, body: part.subarray(end + 4) };
}

/**
 * {headers, fields, body} of each part. `fields`: its headers as [name, value], with the names as they are written.
 * `headers` lacks the metadata, which may be thousands of fields.
 */
export function parseMultipart(body, contentType) {
  const delimiter = `\r\n--${contentType.match(/boundary="?([^";]+)/)[1]}`;
  const parts = [];
  for (let at = find(body, delimiter, 0); at >= 0;) {
    const begin = at + delimiter.length;
    at = find(body, delimiter, begin);
    if (at >= 0) parts.push(parsePart(body.subarray(begin, at)));
  }
  return parts;
}
