// Lines over the last hour, or less.
import { h, s } from './dom.js';
import { kSlotMs } from './data.js';
import { minuteOf, secondOf } from './text.js';

const kHeight = 100;

// The slot under the pointer, in all charts; null: none.
export const pointed = { slot: null, changed: () => {} };

function point(slot) {
  if (pointed.slot === slot) return;
  pointed.slot = slot;
  pointed.changed();
}

/** A round number that is not less than `value`. */
export function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return [1, 1.5, 2, 3, 4, 5, 6, 8, 10].find((step) => step * power >= value) * power;
}

// A gap in the values is a gap in the line.
function pathOf(values, most) {
  let path = '';
  let gap = true;
  values.forEach((value, i) => {
    if (value === null) {
      gap = true;
      return;
    }
    const y = (kHeight - (value / most) * kHeight).toFixed(1);
    path += `${gap ? 'M' : 'L'}${i} ${y}`;
    if (gap && (values[i + 1] ?? null) === null) path += 'h1';
    gap = false;
  });
  return path;
}

/** {slot, text} for whole minutes on the axis: at most six, and none so near an end that its text would be cut. */
function ticksOf(end, endMs) {
  const minutes = [1, 3, 5, 10].find((step) => step * 6 * 60_000 >= (end + 1) * kSlotMs);
  return Array.from({ length: end + 1 }, (_, slot) => ({ slot, ms: endMs - (end - slot) * kSlotMs }))
    .filter(({ slot, ms }) => ms % (minutes * 60_000) === 0 && slot > 0.05 * end && slot < 0.95 * end)
    .map(({ slot, ms }) => ({ slot, text: minuteOf(ms) }));
}

const lastOf = (values) => values.findLast((value) => value !== null) ?? null;

/**
 * `series`: {name, kind, values}, one value for each slot, null where there is none. `format` makes text of a
 * value; `least`: the scale has at least this as its end; `endMs`: the time of the last slot.
 */
export function chart({ title, note, series, format, least, endMs }) {
  const all = series.flatMap(({ values }) => values.filter((value) => value !== null));
  const most = Math.max(least, roundUp(Math.max(least / 10, ...all)));
  const end = series[0].values.length - 1;
  const at = pointed.slot === null ? null : Math.min(end, pointed.slot);
  const ticks = ticksOf(end, endMs);
  const minutes = ((end + 1) * kSlotMs) / 60_000;
  const shown = (values) => (at === null ? lastOf(values) : values[at]);
  const when = all.length === 0 ? 'no data' : at === null ? note : `at ${secondOf(endMs - (end - at) * kSlotMs)}`;
  const spoken = series.map(
    ({ name, values }) =>
      `${name}: ${lastOf(values) === null ? 'none' : format(lastOf(values))}, at most ${format(Math.max(0, ...values))}`,
  );
  const onpointermove = ({ currentTarget, clientX }) => {
    const box = currentTarget.getBoundingClientRect();
    point(Math.max(0, Math.min(end, Math.round(((clientX - box.left) / box.width) * end))));
  };
  return h(
    'figure',
    { class: 'chart' },
    h('figcaption', null, h('h3', null, title), h('span', { class: 'soft' }, when)),
    h(
      'ul',
      { class: 'values' },
      series.map(({ name, kind, values }) =>
        h(
          'li',
          null,
          h('i', { class: `mark ${kind}` }),
          `${name} `,
          h('b', null, shown(values) === null || shown(values) === undefined ? '–' : format(shown(values))),
        ),
      ),
    ),
    h(
      'div',
      { class: 'plot', onpointermove, onpointerleave: () => point(null) },
      h('span', { class: 'scale top' }, format(most)),
      h('span', { class: 'scale middle' }, format(most / 2)),
      h('span', { class: 'scale bottom' }, 0),
      s(
        'svg',
        {
          viewBox: `0 0 ${end} ${kHeight}`,
          preserveAspectRatio: 'none',
          role: 'img',
          'aria-label': `${title} in the last ${minutes} minutes. ${spoken.join('; ')}`,
        },
        s('path', { class: 'grid', d: `M0 0H${end}M0 ${kHeight / 2}H${end}M0 ${kHeight}H${end}` }),
        s('path', { class: 'grid', d: ticks.map(({ slot }) => `M${slot} ${kHeight}v4`).join('') }),
        series.map(({ kind, values }) => s('path', { class: `line ${kind}`, d: pathOf(values, most) })),
        at !== null && s('path', { class: 'pointer', d: `M${at} 0V${kHeight}` }),
      ),
    ),
    s(
      'svg',
      { class: 'axis', 'aria-hidden': 'true' },
      ticks.map(({ slot, text }) => s('text', { x: `${(100 * slot) / end}%`, y: 18 }, text)),
    ),
  );
}

/** A small line without a scale. */
export function spark(values, label) {
  const width = Math.min(60, values.length);
  const step = values.length / width;
  const points = Array.from({ length: width }, (_, i) => {
    const part = values.slice(Math.floor(i * step), Math.floor((i + 1) * step)).filter((value) => value !== null);
    return part.length > 0 ? Math.max(...part) : null;
  });
  return s(
    'svg',
    {
      class: 'spark',
      viewBox: `0 -4 ${width - 1} ${kHeight + 8}`,
      preserveAspectRatio: 'none',
      role: 'img',
      'aria-label': label,
    },
    s('path', { class: 'line', d: pathOf(points, Math.max(1, ...points)) }),
  );
}
