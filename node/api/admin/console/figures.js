// Sums over members, and what follows from them.
import { known, kSlotMs } from './data.js';

const kSecondsInSlot = kSlotMs / 1000;
export const kOperations = [
  ['get', 'reads'],
  ['put', 'writes'],
  ['delete', 'deletes'],
];

export const kSpans = [5, 15, 30, 60]; // Minutes.
const kSlotsInMinute = 60 / kSecondsInSlot;

// The slots of an hour, up to the last one that all members have reported, without those that stopped reporting. Made once
// for each answer, like the lists below.
let frame = { read: -1 };
function frameNow() {
  if (frame.read === known.figuresRead) return frame;
  const told = [...known.figures].filter(([, { slots }]) => slots.size > 0);
  const answering = told.filter(([, { error, atMs }]) => !error && atMs.length > 0);
  const ends = new Map(
    (answering.length > 0 ? answering : told).map(([id, { slots }]) => [id, Math.max(...slots.keys())]),
  );
  // The median, since a clock may be wrong. The slots of such a member are moved to the time of the others.
  const own = Math.floor(Date.now() / kSlotMs);
  const sorted = [...ends.values()].sort((a, b) => a - b);
  const [low = own, high = own] = [sorted[(ends.size - 1) >> 1], sorted[ends.size >> 1]];
  // Between two that disagree, the browser's clock decides.
  const now = high - low >= 3 && Math.abs(high - own) < Math.abs(low - own) ? high : low;
  const end = Math.min(now, ...[...ends.values()].filter((at) => at > now - 3));
  const leadOf = (id) => (Math.abs(ends.get(id) - now) < 3 ? 0 : ends.get(id) - end);
  // One that has ceased to answer keeps its lead.
  const leads = new Map([...(frame.leads ?? []), ...answering.map(([id]) => [id, leadOf(id)])]);
  const first = Math.min(end, ...told.map(([id, { slots }]) => Math.min(...slots.keys()) - (leads.get(id) ?? 0)));
  const minutes = kSpans.find((one) => one * kSlotsInMinute >= end - first + 1) ?? kSpans.at(-1);
  const length = kSpans.at(-1) * kSlotsInMinute;
  frame = {
    read: known.figuresRead,
    minutes,
    length,
    first: end - length + 1,
    endMs: end * kSlotMs,
    leads,
    lists: new Map(),
  };
  return frame;
}

/** By how many milliseconds the clock of a member is ahead of the others. */
export const clockLeadOf = (id) => (frameNow().leads.get(id) ?? 0) * kSlotMs;

let chosenSpan = null;
export const chooseSpan = (minutes) => (chosenSpan = minutes);
/** The minutes that are shown: those that the user chose, or as many as there are figures for. */
export const span = () => chosenSpan ?? frameNow().minutes;
/** When the last slot ended. */
export const endMs = () => frameNow().endMs;
/** The part of an hour that is shown. */
export const shownOf = (hour) => hour.slice(-span() * kSlotsInMinute);

/** What `ids` recorded in each slot of the hour: lists of slots, empty where no member has any. */
export function hourOf(ids) {
  const { first, length, leads, lists } = frameNow();
  const name = ids.join();
  if (!lists.has(name)) {
    const slotOf = (id, at) => known.figures.get(id)?.slots.get(at + (leads.get(id) ?? 0));
    lists.set(
      name,
      Array.from({ length }, (_, i) => ids.map((id) => slotOf(id, first + i)).filter(Boolean)),
    );
  }
  return lists.get(name);
}

const perSlot = (hour, value) => hour.map((slots) => (slots.length > 0 ? value(slots) : null));
const sum = (slots, value) => slots.reduce((total, slot) => total + value(slot), 0);

export const requestsOf = (hour, name) =>
  perSlot(hour, (slots) => sum(slots, (slot) => slot[name].requests) / kSecondsInSlot);
export const allRequests = (hour) =>
  perSlot(
    hour,
    (slots) => sum(slots, (slot) => slot.get.requests + slot.put.requests + slot.delete.requests) / kSecondsInSlot,
  );
export const failedOf = (hour, name) =>
  perSlot(hour, (slots) => sum(slots, (slot) => slot[name].failed) / kSecondsInSlot);
/** Of the slowest member, since percentiles cannot be added. */
export const latencyOf = (hour, name, field = 'percentile99Us') =>
  hour.map((slots) => Math.max(0, ...slots.map((slot) => slot[name][field])) || null);

export const last = (values) => values.findLast((value) => value !== null) ?? null;
