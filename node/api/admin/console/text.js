// Numbers, times and names as text.

const kWhole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const kPrecise = new Intl.NumberFormat('en', { maximumSignificantDigits: 2 });

export const whole = (number) => kWhole.format(number);
/** Two digits are enough below ten. */
export const rate = (number) => (number >= 10 || number === 0 ? kWhole.format(number) : kPrecise.format(number));

export function bytes(count) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  let unit = 0;
  for (; count >= 1000 && unit < units.length - 1; ++unit) count /= 1024;
  return `${unit === 0 ? whole(count) : count >= 100 ? whole(count) : count.toFixed(1)} ${units[unit]}`;
}

export function micros(us) {
  if (!us) return '–';
  if (us < 10_000) return `${(us / 1000).toFixed(us < 1000 ? 2 : 1)} ms`;
  if (us < 1_000_000) return `${whole(us / 1000)} ms`;
  return `${(us / 1e6).toFixed(1)} s`;
}

export function seconds(count) {
  if (count < 100) return `${Math.round(count)} s`;
  if (count < 6000) return `${Math.round(count / 60)} min`;
  if (count < 360_000) return `${(count / 3600).toFixed(count < 36_000 ? 1 : 0)} h`;
  return `${whole(count / 86_400)} days`;
}

const kMinute = new Intl.DateTimeFormat(undefined, { hour: '2-digit', minute: '2-digit', hourCycle: 'h23' });
const kSecond = new Intl.DateTimeFormat(undefined, { timeStyle: 'medium', hourCycle: 'h23' });
const kMoment = new Intl.DateTimeFormat(undefined, {
  year: 'numeric',
  month: 'short',
  day: 'numeric',
  hour: '2-digit',
  minute: '2-digit',
  second: '2-digit',
  hourCycle: 'h23',
  timeZoneName: 'shortOffset',
});

// Milliseconds since 1970, in the browser's time zone.
export const minuteOf = (ms) => kMinute.format(ms);
export const secondOf = (ms) => kSecond.format(ms);
export const momentOf = (ms) => kMoment.format(ms);

export const percent = (part) => `${part > 0 && part < 0.01 ? '<1' : Math.round(part * 100)} %`;
export const plural = (count, one, many = `${one}s`) => `${whole(count)} ${count === 1 ? one : many}`;

export const list = (words) =>
  words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} and ${words.at(-1)}`;

/** The bytes of a percent-encoded name. */
export function bytesOf(encoded) {
  const out = [];
  for (let i = 0; i < encoded.length; ++i) {
    if (encoded[i] === '%') {
      out.push(parseInt(encoded.slice(i + 1, i + 3), 16));
      i += 2;
    } else {
      out.push(encoded.charCodeAt(i));
    }
  }
  return Uint8Array.from(out);
}

/** Text if the bytes are UTF-8, else null. `stream`: they may end within a character, which is left out. */
export function textOf(data, stream = false) {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(data, { stream });
  } catch {
    return null;
  }
}

const hex = (code, digits) => code.toString(16).padStart(digits, '0');

/** Like encodeURIComponent, but also as the node encodes names. */
export const encode = (text) =>
  encodeURIComponent(text).replace(/[!'()*]/g, (c) => `%${c.charCodeAt(0).toString(16).toUpperCase()}`);

/** Percent-encodes text that has one character for each byte, as headers do. */
export const encodeBytes = (text) => text.replace(/[^\w.~-]/g, (c) => `%${hex(c.charCodeAt(0), 2).toUpperCase()}`);

/** A name from the address as the node encodes it: people type '+' and '&' as they are. */
export const canonical = (typed) => typed.replace(/%(?![\da-f]{2})|[^%\w.~-]/giu, encode);

function dump(data) {
  const lines = [];
  for (let at = 0; at < data.length; at += 16) {
    const row = [...data.slice(at, at + 16)];
    const codes = row
      .map((b) => hex(b, 2))
      .join(' ')
      .padEnd(47);
    lines.push(
      `${hex(at, 4)}  ${codes}  ${row.map((b) => (b > 0x1f && b < 0x7f ? String.fromCharCode(b) : '.')).join('')}`,
    );
  }
  return lines.join('\n');
}

const kTextMost = 64 << 10; // Of a value, on the screen.
const kDumpMost = 512;

/** Like textOf, but null for control characters that no text has: small numbers and bitmaps are UTF-8, too. */
export function readableTextOf(data, stream = false) {
  const isBinary = (byte) => byte === 0x7f || (byte < 0x20 && ![0x09, 0x0a, 0x0c, 0x0d, 0x1b].includes(byte));
  return data.some(isBinary) ? null : textOf(data, stream);
}

// Browsers take longer for many short lines than for a few long ones.
const kLinesMost = 2000;

/** The number of bytes in the first `count` lines. */
function bytesOfLines(data, count) {
  let end = 0;
  for (let line = 0; line < count && end < data.length; ++line) end = data.indexOf(0x0a, end) + 1 || data.length;
  return end;
}

/** A value as text, or as a dump if it is none. `among`: how many values the page shows. */
export function valueText(body, length = body.length, among = 1) {
  const share = Math.min(1, 4 / among);
  const most = Math.min(Math.ceil(kTextMost * share), bytesOfLines(body, kLinesMost * share));
  const text = readableTextOf(body.slice(0, most), body.length > most);
  const rest = length - (text === null ? kDumpMost : most);
  return (text ?? dump(body.slice(0, kDumpMost))) + (rest > 0 ? `\n… ${bytes(rest)} more` : '');
}
