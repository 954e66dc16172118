// The arithmetic of the timeline: which spans its lanes show, and where their labels go.

import { DAY, HOUR, MINUTE, SECOND, clock, count, date, day } from './format.js';

const MONTH = 30 * DAY;
const YEAR = 365 * DAY;

const multiples = (unit, name, ...factors) =>
  factors.map(factor => ({ length: factor * unit, name: count(factor, name) }));

/** The spans that a lane can show, shortest first. */
export const SPANS = [
  ...multiples(SECOND, 'second', 12, 30),
  ...multiples(MINUTE, 'minute', 1, 2, 5, 15, 30),
  ...multiples(HOUR, 'hour', 1, 3, 6, 12, 24),
  ...multiples(DAY, 'day', 2, 7, 14, 30, 45),
  ...multiples(MONTH, 'month', 3, 6),
  ...multiples(YEAR, 'year', 1, 2, 5, 10, 30, 100),
];

/** The distances that labels can have. */
const TICKS = [
  ...[1, 2, 5, 10, 15, 30].flatMap(factor => [factor * SECOND, factor * MINUTE]),
  ...[1, 2, 3, 6, 12].flatMap(factor => [factor * HOUR, factor * MONTH]),
  ...[1, 2, 4, 7, 14].map(factor => factor * DAY),
  ...[24, 60, 120, 600].map(factor => factor * MONTH),
].sort((a, b) => a - b);

export const clamp = (value, min, max) => Math.max(min, Math.min(max, value));

/** The index in SPANS of the shortest span that is at least this long. */
export function covering(length) {
  const index = SPANS.findIndex(span => span.length >= length);
  return index < 0 ? SPANS.length - 1 : index;
}

/** Up to four spans, from the whole history down to the finest, each enlarged about equally. */
export function laneSpans(historyLength, finest) {
  const fine = SPANS[finest].length;
  const top = SPANS[covering(Math.max(historyLength, 30 * fine))].length;
  const steps = top / fine > 100 ? 3 : 2;
  const wanted = Array.from({ length: steps + 1 }, (_, i) => top * (fine / top) ** (i / steps));
  const distance = (span, length) => Math.abs(Math.log(span.length / length));
  return [
    ...new Set(
      wanted.map(length =>
        SPANS.reduce((best, span) =>
          distance(span, length) < distance(best, length) ? span : best,
        ),
      ),
    ),
  ];
}

/**
 * Places each lane inside the one above, around the moment. A lane stays where it was while it
 * contains the moment, so that it does not slip away under the pointer.
 */
export function placeLanes(spans, moment, end, before) {
  let parent = { from: -Infinity, to: end };
  return spans.map((span, index) => {
    const old = before.find(lane => lane.span === span);
    const stays = old && old.from <= moment && moment <= old.to;
    const wanted = index === 0 ? end : stays ? old.to : moment + span.length / 2;
    const to = clamp(wanted, parent.from + span.length, parent.to);
    parent = { span, from: to - span.length, to };
    return parent;
  });
}

/** At most this many labels as { time, text }, at round times of the browser's zone. */
export function ticks({ from, to }, countMax) {
  const every = TICKS.find(length => (to - from) / length <= countMax) ?? TICKS.at(-1);
  const at = new Date(from);
  let advance = () => at.setTime(at.getTime() + every);
  if (every >= MONTH) {
    const months = every / MONTH;
    const first = Math.floor((12 * at.getFullYear() + at.getMonth()) / months) * months;
    at.setTime(new Date(Math.floor(first / 12), first % 12).getTime());
    advance = () => at.setMonth(at.getMonth() + months);
  } else if (every >= DAY) {
    at.setHours(0, 0, 0, 0);
    advance = () => at.setDate(at.getDate() + every / DAY);
  } else {
    at.setTime(from - ((from - at.getTimezoneOffset() * MINUTE) % every));
  }
  const found = [];
  for (; at <= to; advance()) if (at >= from) found.push({ time: +at, text: label(at, every) });
  return found;
}

function label(at, every) {
  if (every >= MONTH) return date(at).replace(/^\d+ /, '');
  if (every >= DAY || (every >= MINUTE && clock(at) === '00:00:00')) return day(at);
  return every >= MINUTE ? clock(at).slice(0, 5) : clock(at);
}
