// Reads the siblings in an answer of type multipart/mixed. The values may be any bytes.

const latin1 = (bytes) => {
  let text = '';
  for (let at = 0; at < bytes.length; at += 0x8000) text += String.fromCharCode(...bytes.subarray(at, at + 0x8000));
  return text;
};
const bytesIn = (text) => Uint8Array.from(text, (c) => c.charCodeAt(0));

/** {headers, fields, body} of each part. `fields`: its headers as [name, value], with the names as they are written. */
export function parseMultipart(body, contentType) {
  const boundary = contentType.match(/boundary="?([^";]+)/)[1];
  const parts = latin1(body).split(`\r\n--${boundary}`).slice(1, -1);
  return parts.map((part) => {
    const end = part.indexOf('\r\n\r\n');
    const lines = part.slice(2, end).split('\r\n');
    const fields = lines.map((line) => line.match(/^([^:]*): *(.*)$/s).slice(1));
    return { headers: new Headers(fields), fields, body: bytesIn(part.slice(end + 4)) };
  });
}
