// Buckets and their keys, page by page; and one key: its place on the ring, its copies, and its value or siblings.
// Names are percent-encoded everywhere but on the screen, so that any bytes pass.
import { h, s, lazily, link, spellingHint } from './dom.js';
import { addressOf, currentAddress, go } from './address.js';
import { known } from './data.js';
import { byName, get, notOfNode, request, requestKey } from './api.js';
import { problemView, signIn, userView } from './user.js';
import { confirmed } from './dialog.js';
import { isMetadata, parseMultipart } from './multipart.js';
import { mark, memberLink } from './overview.js';
import { givenBucket, isDatabase, isLiteral, itemLabel, nextKeys, readRedisKey, redisKeyView } from './redis.js';
import {
  bytes,
  bytesOf,
  canonical,
  encode,
  encodeBytes,
  list,
  micros,
  momentOf,
  plural,
  readableTextOf,
  seconds,
  textOf,
  valueText,
  whole,
} from './text.js';
import { otherSpelling, typedName, visible } from './visible.js';

// What was read for the names in the address; `problem` in place of what could not be read.
const seen = { path: null, buckets: null, keys: null, object: null, where: null, filter: '' };

/** Has all that the view shows read again when it is drawn next. */
export function forgetKeys() {
  seen.buckets = seen.keys = seen.object = seen.where = null;
}

const typesOfKeys = () =>
  known.topology.types.filter(({ name, policy }) => name !== 'tables' || policy !== 'consistent');
const typeCalled = (type) => known.topology?.types.find(({ name }) => encode(name) === type);
const isConsistent = (type) => typeCalled(type)?.policy === 'consistent';

let answersRead = 0;

async function read(into, work, changed) {
  const { path } = seen;
  const pending = (seen[into] = { ...seen[into], reading: true });
  let result;
  try {
    result = await work();
  } catch (problem) {
    result = { problem };
  }
  if (seen.path !== path || seen[into] !== pending) return; // The user has gone on.
  seen[into] = { ...result, version: ++answersRead };
  changed();
}

/** Adds the next page of names to `before`. */
async function nextPage(field, names, before) {
  const page = await get(
    byName(field, { ...names, [field]: 'page', percent_encoded_names: true, after: before?.next }),
  );
  const inPart = before?.inPart || page.no_majority;
  return { names: [...(before?.names ?? []), ...page[field]], next: page.next, inPart };
}
const readBuckets = (type, changed) => read('buckets', () => nextPage('buckets', { type }, seen.buckets), changed);
const readKeys = (type, bucket, changed) =>
  read(
    'keys',
    () =>
      isDatabase(type, bucket)
        ? nextKeys(bucket, seen.filter, seen.keys)
        : nextPage('keys', { type, bucket }, seen.keys),
    changed,
  );

/** A counter has 64 bits, of which JSON.parse keeps 53. */
function parseData(text) {
  const data = JSON.parse(text);
  return data.type === 'counter' ? { ...data, value: BigInt(text.match(/"value":\s*(-?\d+)/)[1]) } : data;
}

const kDecodedMost = 1 << 20;

/** The beginning of a compressed value, or null if it does not have its encoding. */
async function decoded({ headers, body }) {
  const encoding = headers.get('Content-Encoding')?.toLowerCase();
  if (encoding !== 'gzip' && encoding !== 'deflate') return null;
  // The decoder gets small pieces, because it expands all that it is given.
  let at = 0;
  const pull = (to) => (at < body.length ? to.enqueue(body.subarray(at, (at += 1024))) : to.close());
  const reader = new ReadableStream({ pull }).pipeThrough(new DecompressionStream(encoding)).getReader();
  const pieces = [];
  try {
    for (let size = 0, next; size < kDecodedMost && !(next = await reader.read()).done; size += next.value.length) {
      pieces.push(next.value);
    }
    await reader.cancel();
  } catch {
    if (pieces.length === 0) return null;
  }
  return new Uint8Array(await new Blob(pieces).arrayBuffer());
}

const isDeleted = ({ headers }) => headers.has('X-Riak-Deleted');

async function readObject(type, bucket, key) {
  if (isDatabase(type, bucket)) return readRedisKey(bucket, key);
  const kind = typeCalled(type)?.datatype;
  if (kind) {
    const response = await requestKey(byName('datatypes', { type, bucket, key }));
    return response.ok ? { data: parseData(await response.text()) } : { missing: true };
  }
  const response = await requestKey(byName('keys', { type, bucket, key }), {
    accept: [300],
    headers: { Accept: 'multipart/mixed;always, */*;q=0.5' },
  });
  const context = response.headers.get('X-Riak-Vclock');
  if (response.status === 404) return { missing: true, deleted: isDeleted(response), context };
  if (context === null) throw notOfNode(response);
  const body = new Uint8Array(await response.arrayBuffer());
  const siblings =
    response.status === 300
      ? parseMultipart(body, response.headers.get('Content-Type'))
      : [{ headers: response.headers, body }];
  if (siblings.length === 1) siblings[0].decoded = await decoded(siblings[0]);
  return { context, siblings };
}

function readKey(type, bucket, key, changed) {
  read('object', () => readObject(type, bucket, key), changed);
  const given = isLiteral(type, bucket) ? encode(bucket) : bucket;
  read('where', () => get(`locate?type=${type}&bucket=${given}&key=${key}`), changed);
}

/** Whether a listing can stay, with the pages that were added to it, while `name` of it is opened. */
const stays = (listing, name, names = listing?.names) =>
  name !== undefined && names && !listing.reading && (listing.next || names.includes(name));

const bucketsOf = (type) => seen.buckets?.names?.map((name) => givenBucket(type, name));

function open([type, bucket, key], filter, changed) {
  const path = [type, bucket, key ?? []].flat().join('/');
  if (seen.path !== path) {
    const [oldType, oldBucket] = (seen.path ?? '').split('/');
    const isSameBucket = type === oldType && bucket === oldBucket;
    seen.path = path;
    if (type !== oldType || !stays(seen.buckets, bucket, bucketsOf(type))) seen.buckets = null;
    if (!isSameBucket || !stays(seen.keys, key)) seen.keys = null;
    seen.object = seen.where = null;
  }
  if (seen.filter !== filter) Object.assign(seen, { filter, keys: null });
  if (type && !seen.buckets) readBuckets(type, changed);
  if (bucket && !seen.keys) readKeys(type, bucket, changed);
  if (key !== undefined && !seen.object) readKey(type, bucket, key, changed);
}

// ---- Changes

const isPassedOn = ([name]) => /^(link|content-encoding)$/i.test(name);

/** A header's value as text. */
const headerText = (value) => visible(encodeBytes(value));

const kFactMost = 200;
const shortHeaderText = (value) => headerText(value.slice(0, kFactMost)) + (value.length > kFactMost ? '…' : '');

/**
 * [name, values] of metadata as text. The node percent-encodes what a header cannot hold, and marks the name with '*'.
 * Names are in lower case, since a browser tells no other for a single value.
 */
function metadataText([written, value]) {
  const name = written.toLowerCase();
  const [, prefix, encoded] = name.match(/^(x-riak-(?:meta|index)-)\*(.*)$/i) ?? [];
  if (!prefix) return [name, [headerText(value)]];
  return [prefix + visible(encoded), value.split(', ').map(visible)];
}

/** Asks `question`, then replaces the values that are on the screen now. `fields`: headers of siblings. */
async function write([type, bucket, key], question, { body, contentType, fields }, changed) {
  const { path, object } = seen;
  if (!(await confirmed({ dismiss: 'Keep all', ...question }))) return;
  const headers = {
    ...Object.fromEntries(new Headers(fields.filter(isPassedOn))),
    'Content-Type': contentType,
    'X-Riak-Vclock': object.context,
    'Client-Metadata': fields
      .filter(isMetadata)
      .map((field) => field.map(encodeBytes).join('='))
      .join('&'),
  };
  try {
    const response = await request(byName('keys', { type, bucket, key }), { method: 'PUT', headers, body });
    if (response.status !== 204) throw notOfNode(response);
    if (seen.path === path) readKey(type, bucket, key, changed);
  } catch (problem) {
    object.refused =
      problem.status === 412
        ? 'Nothing was written, because another client has changed the key since it was read. Find reads it again.'
        : `The value may not have been written: ${problem.message}`;
  }
  changed();
}

const kMeanwhile = 'Any value that another client writes in the meantime is kept.';

function keep(names, { body, headers, fields }, changed) {
  const others = plural(seen.object.siblings.length - 1, 'other value');
  const question = {
    title: 'Keep only this value?',
    action: 'Keep this value',
    text: `It replaces the ${others} that you see. ${kMeanwhile}`,
  };
  write(
    names,
    question,
    { body, contentType: headers.get('Content-Type') ?? 'application/octet-stream', fields },
    changed,
  );
}

/** Why `text` cannot have the content type; null: it can. */
function faultOf(text, contentType) {
  if (!/^[^;]*[/+]json\s*(;|$)/i.test(contentType)) return null;
  try {
    JSON.parse(text);
    return null;
  } catch (error) {
    return `Nothing was written, because the content type is JSON and your text is not: ${error.message}`;
  }
}

/** `typed` with the line ends of `siblings`: a text area turns all into LF. */
function withLineEndsOf(siblings, typed) {
  const before = siblings.map(({ body }) => textOf(body)).join('');
  return before.includes('\r\n') && !/(?<!\r)\n/.test(before) ? typed.replaceAll('\n', '\r\n') : typed;
}

/** Replaces the one value of a key of a consistent type, where the context is a condition. */
function save(names, value, typed, changed) {
  const contentType = value.headers.get('Content-Type') ?? 'text/plain';
  seen.object.refused = faultOf(typed, contentType);
  changed();
  if (seen.object.refused) return;
  const question = {
    title: 'Save this value?',
    action: 'Save this value',
    dismiss: 'Do not save',
    text: 'Your text replaces the value, unless another client has changed the key since it was read.',
  };
  write(names, question, { body: withLineEndsOf([value], typed), contentType, fields: value.fields }, changed);
}

/** `siblings`: those with a value, which is text. */
function replaceAll(names, siblings, typed, changed) {
  const contentType = siblings[0].headers.get('Content-Type') ?? 'text/plain';
  seen.object.refused = faultOf(typed, contentType);
  changed();
  if (seen.object.refused) return;
  const body = withLineEndsOf(siblings, typed);
  const all = siblings.flatMap(({ fields }) => fields).filter((field) => isMetadata(field) || isPassedOn(field));
  const headers = siblings.map(({ fields }) => new Headers(fields));
  const isShared = ([name]) => headers.every((each) => each.get(name) === headers[0].get(name));
  const lost = [...new Set(all.filter((field) => !isShared(field)).map((field) => metadataText(field)[0]))];
  const question = {
    title: 'Replace all values?',
    action: 'Replace all values',
    text: [
      `Your text replaces the ${plural(seen.object.siblings.length, 'value')} that you see, as ${shortHeaderText(contentType)}.`,
      lost.length > 0 && `They differ in ${list(lost)}, which the new value will not have.`,
      kMeanwhile,
    ]
      .filter(Boolean)
      .join(' '),
  };
  write(names, question, { body, contentType, fields: siblings[0].fields.filter(isShared) }, changed);
}

// ---- What is on the screen

const nameLabel = (encoded) =>
  encoded === '' ? h('i', null, 'the empty name') : h('bdi', { class: 'name' }, visible(encoded));

function readAgain(changed) {
  forgetKeys();
  changed();
}

function filterView(bucket, changed) {
  const onsubmit = (event) => {
    event.preventDefault();
    seen.keys = null;
    go(addressOf(currentAddress().path, { filter: event.target.elements.filter.value }));
    changed();
  };
  return h(
    'form',
    { class: 'filter', onsubmit, 'data-key': bucket },
    h('input', {
      name: 'filter',
      type: 'search',
      value: seen.filter,
      'aria-label': 'Part of a name, or a pattern with *',
      placeholder: 'Part, or user:*',
      autocomplete: 'off',
      spellcheck: 'false',
    }),
    h('button', null, 'Filter'),
  );
}

function bucketLabel(type, bucket) {
  if (isDatabase(type, bucket)) return bucket === 'scripts' ? 'Scripts' : `Database ${bucket}`;
  return isLiteral(type, bucket) ? h('bdi', { class: 'name' }, bucket) : nameLabel(bucket);
}

function namesView({ title, of, linkTo, label = nameLabel, filter, current, again, more }) {
  const body = of?.problem
    ? problemView(of.problem)
    : !of?.names
      ? h('p', { class: 'soft' }, 'Reading.')
      : of.names.length === 0 && !of.next && !of.inPart
        ? h('p', { class: 'soft' }, 'None.')
        : h(
            'ul',
            null,
            of.names.map((name) =>
              h(
                'li',
                null,
                h(
                  'a',
                  {
                    href: `#keys/${linkTo(name)}`,
                    ...(name === current && { 'aria-current': 'true', onclick: again }),
                  },
                  label(name),
                ),
              ),
            ),
          );
  return h(
    'section',
    { class: 'names', 'data-key': title },
    h(
      'h2',
      null,
      title,
      of?.names && h('span', { class: 'soft' }, ` ${whole(of.names.length)}${of.next ? ' and more' : ''}`),
    ),
    filter,
    of?.inPart && h('p', { role: 'status' }, 'Names may be missing: most owners of some keys have not answered.'),
    body,
    of?.next && h('button', { onclick: more }, 'Show more'),
  );
}

const kRoles = { owner: 'owner', fallback: 'fallback' };

function copyOf(holder, common) {
  if (!holder) return ['note', 'not asked'];
  if (!holder.reachable) return ['bad', 'not responding'];
  const hint = holder.hint ? ', kept for an owner' : '';
  if (!holder.hasObject) return ['note', holder.hint ? 'keeps a hint' : 'no copy'];
  const tombstones = holder.tombstones ?? 0;
  const values = list([
    ...(holder.siblings > tombstones ? [plural(holder.siblings - tombstones, 'value')] : []),
    ...(tombstones > 0 ? [plural(tombstones, 'tombstone')] : []),
  ]);
  return holder.digest === common ? ['good', `${values}${hint}`] : ['warn', `${values}, another version${hint}`];
}

/** The digest that most copies have. */
function commonDigest(holders) {
  const counts = new Map();
  for (const { digest } of holders) if (digest) counts.set(digest, (counts.get(digest) ?? 0) + 1);
  return [...counts].sort((a, b) => b[1] - a[1])[0]?.[0];
}

function groupView({ leaderID, leader, term, error, lastPauseMs, lastPauseAgoMs }) {
  return h(
    'p',
    { class: 'group' },
    mark(leaderID ? 'good' : 'bad'),
    leaderID ? [memberLink({ id: leaderID, name: leader }), ` leads in term ${term}. `] : `No leader: ${error}. `,
    h(
      'span',
      { class: 'soft' },
      lastPauseMs > 0
        ? `Last pause at this node: ${micros(lastPauseMs * 1000)}, ${seconds(lastPauseAgoMs / 1000)} ago.`
        : 'No pause at this node.',
    ),
  );
}

function whereView(where) {
  if (!where || where.reading) return h('p', { class: 'soft' }, 'Loading replicas…');
  if (where.problem) return problemView(where.problem);
  const { position, partition, walk, holders, nVal, group } = where;
  const all = known.topology.partitions;
  const common = commonDigest(holders);
  // A consistent type has no fallbacks.
  const steps = walk.filter(({ role }) => (group ? role === 'owner' : role in kRoles));
  return h(
    'section',
    { class: 'where' },
    h('h2', null, 'Location'),
    s(
      'svg',
      {
        class: 'strip',
        viewBox: '0 0 1000 10',
        preserveAspectRatio: 'none',
        role: 'img',
        'aria-label': `Partition ${partition} of ${all}`,
      },
      s('rect', { class: 'rest', width: 1000, height: 10 }),
      s('rect', { class: 'part', x: (partition / all) * 1000, width: Math.max(4, 1000 / all), height: 10 }),
    ),
    h(
      'p',
      { class: 'soft' },
      `Partition ${partition} of ${all}, position `,
      h('code', null, position),
      `, N = ${nVal}`,
    ),
    group && groupView(group),
    h(
      'ol',
      { class: 'way' },
      steps.map(({ nodeID, name, zone, role }) => {
        const [level, text] = copyOf(
          holders.find((holder) => holder.nodeID === nodeID),
          common,
        );
        return h(
          'li',
          { class: role },
          h('span', { class: 'soft' }, nodeID === group?.leaderID ? 'leader' : kRoles[role]),
          h('b', null, h('bdi', null, name)),
          h('span', { class: 'soft' }, h('bdi', null, zone)),
          h('span', null, mark(level), text),
        );
      }),
    ),
  );
}

const kMetadataMost = 1000; // Entries of all siblings together.
const kMetadataBytesMost = 64 << 10;

function metadataView(fields, among) {
  const all = fields.filter(isMetadata);
  let left = kMetadataBytesMost / among;
  const fits = ([name, value]) => (left -= name.length + value.length) >= 0;
  const shown = all.slice(0, Math.ceil(kMetadataMost / among)).filter(fits);
  const hidden = all.length - shown.length;
  const line = ([name, values]) =>
    h(
      'p',
      { class: 'soft' },
      `${name}: `,
      values.map((value, i) => [i > 0 && ', ', h('bdi', { class: values.length > 1 && 'element' }, value)]),
    );
  return [
    ...shown.map(metadataText).map(line),
    hidden > 0 && h('p', { class: 'soft' }, `${plural(hidden, 'metadata field')} not shown`),
  ];
}

const kRequestBytesMost = 1 << 20; // Of the admin port.

function keepButton(sibling, names, changed) {
  return sibling.body.length > kRequestBytesMost
    ? h('p', { class: 'soft' }, `The console can keep a value of at most ${bytes(kRequestBytesMost)}. Use a client.`)
    : h('button', { onclick: () => keep(names, sibling, changed) }, 'Keep this value');
}

function siblingView(sibling, names, among, changed) {
  const several = among > 1;
  const { headers, body } = sibling;
  const modified = headers.get('Last-Modified');
  const encoding = headers.get('Content-Encoding');
  const shown = sibling.decoded ?? body;
  const facts = [
    shortHeaderText(headers.get('Content-Type') ?? ''),
    encoding ? `stored as ${shortHeaderText(encoding)} in ${bytes(body.length)}` : bytes(body.length),
    encoding && (sibling.decoded ? 'decoded, perhaps only its beginning' : 'shown without decoding'),
    modified && momentOf(Date.parse(modified)),
  ];
  return h(
    'article',
    { class: 'value', 'data-key': headers.get('ETag') },
    h('p', { class: 'soft' }, facts.filter(Boolean).join(' · ')),
    isDeleted(sibling)
      ? h('p', null, 'Deleted.')
      : h('pre', { tabindex: 0, dir: 'auto' }, valueText(shown, shown.length, among)),
    metadataView(sibling.fields ?? [...headers], among),
    several && !isDeleted(sibling) && keepButton(sibling, names, changed),
  );
}

const kMergeBytesMost = 256 << 10; // Browsers take seconds to lay out a text area with more.
const kMergeLinesMost = 5000;

const isOtherCharset = ({ headers }) => /charset=(?!"?(utf-?8|us-ascii))/i.test(headers.get('Content-Type') ?? '');

function editor(names, value, changed) {
  if (value.body.length > kMergeBytesMost || isOtherCharset(value) || value.headers.has('Content-Encoding'))
    return null;
  const text = readableTextOf(value.body);
  if (text === null || text.split('\n', kMergeLinesMost + 1).length > kMergeLinesMost) return null;
  const onsubmit = (event) => {
    event.preventDefault();
    save(names, value, event.target.elements.edited.value, changed);
  };
  return h(
    'form',
    { class: 'merge', onsubmit, 'data-key': seen.object.context },
    h('label', null, 'New value', h('textarea', { name: 'edited', rows: 4, dir: 'auto' }, text)),
    h('button', { class: 'main' }, 'Save'),
  );
}

function merge(names, all, changed) {
  const siblings = all.filter((sibling) => !isDeleted(sibling));
  const size = siblings.reduce((sum, { body }) => sum + body.length, 0);
  if (size > kMergeBytesMost) {
    return h(
      'p',
      { class: 'soft' },
      `The values total ${bytes(size)}, but the console can merge at most ${bytes(kMergeBytesMost)}. Keep one, or merge them with a client.`,
    );
  }
  const texts = siblings.map(({ body }) => readableTextOf(body));
  if (siblings.length === 0 || texts.includes(null) || siblings.some(isOtherCharset)) return null;
  const text = [...new Set(texts)].join('\n');
  if (text.split('\n', kMergeLinesMost + 1).length > kMergeLinesMost) {
    return h(
      'p',
      { class: 'soft' },
      `The console can merge at most ${whole(kMergeLinesMost)} lines. Keep one value, or merge them with a client.`,
    );
  }
  const onsubmit = (event) => {
    event.preventDefault();
    replaceAll(names, siblings, event.target.elements.merged.value, changed);
  };
  return h(
    'form',
    { class: 'merge', onsubmit, 'data-key': seen.object.context },
    h('label', null, 'Or enter a merged value', h('textarea', { name: 'merged', rows: 4, dir: 'auto' }, text)),
    h('button', { class: 'main' }, 'Replace all values'),
  );
}

function dataView({ type, value }) {
  const items = Array.isArray(value) ? value : null;
  return h(
    'section',
    { class: 'data' },
    h('h2', null, type === 'counter' ? 'Counter' : `Set of ${plural(items?.length ?? 0, 'element')}`),
    items
      ? h(
          'ul',
          { class: 'elements' },
          items.slice(0, 1000).map((item) => h('li', null, itemLabel(item))),
        )
      : h('p', { class: 'counter' }, whole(value)),
    items?.length > 1000 && h('p', { class: 'soft' }, `and ${whole(items.length - 1000)} more`),
  );
}

function missingView([type, bucket, key]) {
  const text = textOf(bytesOf(key));
  const other = text && otherSpelling(text);
  return h(
    'div',
    null,
    h('p', null, 'There is no such key.'),
    other !== text && spellingHint(`keys/${type}/${bucket}/${encode(other)}`),
  );
}

function valuesView(names, object, changed) {
  if (!object || object.reading) return h('p', { class: 'soft' }, 'Reading.');
  if (object.problem) return problemView(object.problem);
  if (object.missing) return object.deleted ? h('p', null, 'Deleted.') : missingView(names);
  if (object.redis) return redisKeyView(object);
  if (object.data) return dataView(object.data);
  const { siblings, refused, version } = object;
  const several = siblings.length > 1;
  return h(
    'section',
    null,
    h('h2', null, several ? `${siblings.length} values, written concurrently` : 'Value'),
    lazily(String(version), h('div'), () =>
      [
        h(
          'div',
          { class: 'values' },
          siblings.map((sibling) => siblingView(sibling, names, siblings.length, changed)),
        ),
        several && merge(names, siblings, changed),
        // Only its commands keep the expiry and the fields of a Redis key.
        isConsistent(names[0]) && !isLiteral(names[0], names[1]) && editor(names, siblings[0], changed),
      ].filter(Boolean),
    ),
    refused && h('p', { class: 'problem', role: 'alert' }, refused),
  );
}

function typeLabel({ name, policy, datatype }) {
  const kind = datatype ? `${datatype}s` : policy;
  return kind && kind !== name ? `${name} (${kind})` : name;
}

function finder(names, changed) {
  const [type = 'default', bucket = '', key = ''] = names;
  const shown = [textOf(bytesOf(type)), isLiteral(type, bucket) ? bucket : visible(bucket), visible(key)];
  const onsubmit = (event) => {
    event.preventDefault();
    const { elements } = event.target;
    const typed = ['type', 'bucket', 'key'].map((name) => elements[name].value);
    readAgain(changed);
    // An unchanged field keeps its part of the address, since an empty field can mean the empty name.
    if (names[0] && typed.every((name, i) => name === shown[i])) return;
    const parts = typed.map((name, i) => (name === shown[i] && names[i] ? names[i] : typedName(name)));
    if (parts[1] === '') parts.pop();
    if (isLiteral(typed[0], typed[1])) parts[1] = typed[1];
    else if (isLiteral(type, bucket)) parts[1] = typedName(typed[1]);
    go(`keys/${parts.join('/').replace(/\/+$/, '')}`);
  };
  return h(
    'form',
    { class: 'finder', role: 'search', onsubmit, 'data-key': [type, bucket, key].join('/') },
    h(
      'label',
      null,
      'Type',
      h(
        'select',
        { name: 'type' },
        typesOfKeys().map((each) =>
          h('option', { value: each.name, selected: encode(each.name) === type }, typeLabel(each)),
        ),
      ),
    ),
    h(
      'label',
      null,
      'Bucket',
      h('input', {
        name: 'bucket',
        value: shown[1],
        autocomplete: 'off',
        spellcheck: 'false',
      }),
    ),
    h('label', null, 'Key', h('input', { name: 'key', value: shown[2], autocomplete: 'off', spellcheck: 'false' })),
    h('button', { class: 'main' }, 'Find'),
  );
}

/** [type, bucket, key] in the address. Only a key of Redis may have the empty name. */
function namesIn(address) {
  const [type, bucket, ...rest] = address.map(canonical);
  const key = rest.join('%2F');
  return [type, bucket, key !== '' || (rest.length > 0 && isDatabase(type, bucket)) ? key : undefined];
}

export function keysView(address, changed) {
  if (!known.topology) return h('p', { class: 'soft' }, 'Reading the bucket types.');
  const parts = namesIn(address);
  const [type, bucket, key] = parts;
  const filter = currentAddress().parameters.get('filter') ?? '';
  open(parts, filter, changed);
  const again = (what) => () => {
    seen[what] = null;
    changed();
  };
  if ([seen.buckets, seen.keys, seen.object].some((answer) => answer?.problem?.who === 'user')) {
    return h('div', { class: 'keys', 'data-key': 'sign-in' }, h('h1', null, 'Keys'), signIn());
  }
  return h(
    'div',
    { class: 'keys', 'data-key': 'keys' },
    h('h1', null, 'Keys'),
    userView(),
    finder(parts, changed),
    !type &&
      h(
        'p',
        { class: 'soft' },
        'Choose a bucket type: ',
        typesOfKeys().map(({ name }, i) => [i > 0 && ', ', link(`keys/${encode(name)}`, name)]),
        '.',
      ),
    h(
      'div',
      { class: 'columns' },
      type &&
        namesView({
          title: 'Buckets',
          of: seen.buckets && { ...seen.buckets, names: bucketsOf(type) },
          label: (name) => bucketLabel(type, name),
          linkTo: (name) => `${type}/${name}`,
          current: bucket,
          again: again('keys'),
          more: () => readBuckets(type, changed),
        }),
      bucket &&
        namesView({
          title: 'Keys',
          of: seen.keys,
          filter: isDatabase(type, bucket) && filterView(bucket, changed),
          linkTo: (name) => addressOf(`${type}/${bucket}/${name}`, { filter }),
          current: key,
          again: again('object'),
          more: () => readKeys(type, bucket, changed),
        }),
      key !== undefined &&
        h(
          'section',
          { class: 'object', 'data-key': key },
          h('h2', { class: 'title' }, nameLabel(key)),
          valuesView(parts, seen.object, changed),
          whereView(seen.where),
        ),
    ),
  );
}
