// Names and values on the screen. Text looks as it was typed, except for what can deceive, which is shown as a code:
// <U+202E> for a character, and <0xFF> for a byte that is no UTF-8. A search takes these codes, too.
import { bytesOf, encode, textOf } from './text.js';

const hex = (number, digits) => number.toString(16).toUpperCase().padStart(digits, '0');
const codesOf = (text) => [...text].map((c) => `<U+${hex(c.codePointAt(0), 4)}>`).join('');

// Controls, marks of format and direction, private and unassigned characters, separators of lines, what fonts are told
// to leave out, and three symbols that are blank.
const kUnseen = /[\p{C}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}\u2800\ufffc\u{1d159}]/u;

const kJoiningScripts = 'Arab Syrc Nkoo Mong Deva Beng Guru Gujr Orya Taml Telu Knda Mlym Sinh Mymr Khmr Tibt'.split(
  ' ',
);
const kPicture = String.raw`\p{Extended_Pictographic}[\p{Emoji_Modifier}\ufe0e\ufe0f]?`;

// Where such characters are ordinary spelling, and change the look of their neighbours.
const kSpelling = [
  String.raw`[${kJoiningScripts.map((name) => `\\p{scx=${name}}`).join('')}][\u200c\u200d]`,
  String.raw`\p{sc=Mong}[\u180b-\u180f]`, // Variants of letters.
  String.raw`\p{Ideographic}[\ufe00-\ufe02\u{e0100}-\u{e01ef}]`, // Variants of ideographs.
  String.raw`[\u0600-\u0605\u06dd]`, // Arabic signs that span a number.
  String.raw`\u{1f3f4}[\u{e0061}-\u{e007a}]{5}\u{e007f}`, // The flag of a region.
  String.raw`[#*\d]\ufe0f\u20e3`, // A keycap.
  String.raw`${kPicture}(?:\u200d${kPicture})*`,
];
const kSpellingOrUnseen = new RegExp(`(${kSpelling.join('|')})|${kUnseen.source}`, 'gu');

/** `text` with the result of `replace` for each character that one cannot see. */
export const replaceUnseen = (text, replace) =>
  text.replace(kSpellingOrUnseen, (found, spelling) => spelling ?? replace(found));

// Text that reads like a code gets a code for its bracket.
const withoutFalseCodes = (text) => text.replace(/<(?=U\+[\dA-F]{4,6}>|0x[\dA-F]{2}>)/g, codesOf);

/** An ellipsis stands for all after `most` code units. */
const shortened = (text, most) =>
  text.length > most ? `${text.slice(0, most).replace(/\u200d?[\ud800-\udbff]?$/, '')}…` : text;

/** A name, in which only a single plain or ideographic space between words stays a space. */
export function visibleString(name, most = Infinity) {
  const shown = replaceUnseen(withoutFalseCodes(shortened(name, most)), codesOf);
  return shown.replace(/\p{Zs}+/gu, (spaces, at) =>
    [' ', '\u3000'].includes(spaces) && at > 0 && at < shown.length - 1 ? spaces : codesOf(spaces),
  );
}

/** A value, which keeps its lines, tabs and spaces, except at its ends. */
export function visibleValue(value, most = Infinity) {
  const text = withoutFalseCodes(shortened(value, most));
  const inner = text.trim();
  const start = text.length - text.trimStart().length;
  const lines = inner.split(/\r?\n/).map((line) => replaceUnseen(line, (c) => (c === '\t' ? c : codesOf(c))));
  return codesOf(text.slice(0, start)) + lines.join('\n') + codesOf(text.slice(start + inner.length));
}

/** The same on one line, for a list. */
export const visibleLine = (value, most) => visibleValue(value, most).replaceAll('\n', '↵').replaceAll('\t', '⇥');

const visibleBytes = (data) =>
  withoutFalseCodes([...data].map((byte) => String.fromCharCode(byte)).join('')).replace(/[^!-~]/g, (c) =>
    c < '\x80' ? codesOf(c) : `<0x${hex(c.charCodeAt(0), 2)}>`,
  );

function visibleEncoded(encoded, show) {
  const data = bytesOf(encoded);
  const text = textOf(data);
  return text === null ? visibleBytes(data) : show(text);
}

/** Like visibleString and visibleValue, for percent-encoded bytes. */
export const visible = (encoded) => visibleEncoded(encoded, visibleString);
export const visibleText = (encoded) => visibleEncoded(encoded, visibleValue);

/** The text that a person means who types or pastes what is shown. */
export const typedText = (typed) =>
  typed.replace(/<U\+([\dA-F]{4,6})>/g, (code, digits) => {
    const number = parseInt(digits, 16);
    const isCharacter = number < 0xd800 || (number > 0xdfff && number <= 0x10ffff);
    return isCharacter ? String.fromCodePoint(number) : code;
  });

/** The same for a name of any bytes, percent-encoded. */
export const typedName = (typed) =>
  typed
    .split(/<0x([\dA-F]{2})>/)
    .map((part, i) => (i % 2 === 1 ? `%${part}` : encode(typedText(part))))
    .join('');

/** Text that looks the same: with its accents as separate characters, or if they are, within their letters. */
export const otherSpelling = (text) => (text === text.normalize('NFC') ? text.normalize('NFD') : text.normalize('NFC'));
