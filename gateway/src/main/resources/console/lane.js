// Draws one lane of the timeline: points, gaps and marks between two times.

import { useLayoutEffect, useRef, useState } from '/vendor/hooks.js';
import { useQuery, volumePath } from './api.js';
import { el } from './dom.js';
import { SECOND, clock, count, duration, full, millis } from './format.js';
import { clamp, ticks } from './scale.js';

// Distances in pixels, from the top of a lane.
const TRACK_TOP = 20;
const TRACK_HEIGHT = 28;
const LANE_HEIGHT = 88;

const SNAP_PIXELS = 7;
const TICK_PIXELS = 75;
const CHARACTER_PIXELS = 6.3;
const TAG_CHARACTERS_MAX = 24;

const SHAPES = {
  label: 'M0 4l5 5-5 5-5-5z',
  proof: 'M-4.5 10l3 3.5 6-8',
  lock: 'M-4 8h8v7h-8zM-2.2 8V6a2.2 2.2 0 014.4 0v2',
};

export const markShape = kind => el('path', { class: `mark-${kind}`, d: SHAPES[kind] });

/**
 * @param lane { span, from, to }
 * @param inner the lane below, whose window is drawn; missing for the last lane
 * @param choose is called with { at } or { gid }
 */
export function Lane({ volume, archive, lane, inner, point, moment, choose }) {
  const svg = useRef();
  const width = useWidth(svg);
  const [pointer, setPointer] = useState(null);
  const data = useSummary(volume, archive, lane, width);
  const x = time => clamp((millis(time) - lane.from) / lane.span.length, 0, 1) * width;
  const inside = time => time && lane.from <= millis(time) && millis(time) <= lane.to;
  const steps = (data?.steps ?? []).filter(step => inside(step.first) || inside(step.last));
  const marks = (data?.marks ?? []).filter(mark => inside(mark.time));
  const gaps = (data?.gaps ?? []).filter(gap => x(gap.to) > 0 && x(gap.from) < width);
  const note = data
    ? count(
        steps.reduce((sum, step) => sum + step.points, 0),
        'point',
      )
    : '';

  /** A single point or a mark is hard to hit exactly, so it attracts the pointer. */
  function choiceAt(event) {
    const box = svg.current.getBoundingClientRect();
    const at = clamp(event.clientX - box.left, 0, width);
    const nearest = times =>
      times
        .filter(time => Math.abs(x(time) - at) <= SNAP_PIXELS)
        .sort((a, b) => Math.abs(x(a) - at) - Math.abs(x(b) - at))[0];
    const isAbove = event.clientY - box.top < TRACK_TOP;
    return (
      (isAbove && nearest(marks.map(mark => mark.time))) ||
      nearest(steps.map(step => step.last).filter(inside)) ||
      new Date(lane.from + (at / width) * lane.span.length).toISOString()
    );
  }

  const events = {
    onPointerDown: event => svg.current.setPointerCapture(event.pointerId),
    onClick: event => choose({ at: choiceAt(event) }),
    onPointerMove: event => {
      if (event.pointerType === 'mouse') setPointer(choiceAt(event));
      if (event.buttons === 1 && event.movementX) choose({ at: choiceAt(event) });
    },
    onPointerLeave: () => setPointer(null),
  };
  const isCursorHere = !inner && inside(point?.time);
  return el(
    'div.lane',
    { 'data-span': lane.span.name },
    el('p', el('b', lane.span.name), note),
    el(
      'svg',
      { ref: svg, ...events },
      width > 0 && [
        inner && lens(x(inner.from), x(inner.to), width),
        el('rect.track', { width, y: TRACK_TOP, height: TRACK_HEIGHT, rx: 3 }),
        data && el('path.quiet', { d: continuous(data, x) }),
        el('path.points', { d: points(steps, (data?.stepMillis / lane.span.length) * width, x) }),
        gaps.map(gap =>
          el(
            'rect.gap',
            {
              x: x(gap.from),
              width: Math.max(2, x(gap.to) - x(gap.from)),
              y: TRACK_TOP,
              height: TRACK_HEIGHT,
            },
            el('title', `Gap: ${gap.reason}`),
          ),
        ),
        ticks(lane, Math.max(2, width / TICK_PIXELS)).map(tick =>
          tickMark(tick, x(tick.time), width),
        ),
        !pointer && tags(marks, gaps, x, width, isCursorHere ? x(point.time) : null),
        inner && frame(x(inner.from), x(inner.to)),
        !inner && inside(moment) && el('path.pointer', { d: `M${x(moment)} 16v34` }),
        isCursorHere && [
          el('rect.cursor', { x: x(point.time) - 1.5, y: 12, width: 3, height: 40, rx: 1.5 }),
          !pointer && flag(clock(point.time), x(point.time), width),
        ],
        pointer && [
          el('path.pointer', { d: `M${x(pointer)} 16v34` }),
          flag(full(pointer), x(pointer), width),
        ],
      ],
    ),
  );
}

function useWidth(element) {
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => setWidth(entry.contentRect.width));
    observer.observe(element.current);
    return () => observer.disconnect();
  }, []);
  return width;
}

/** Asks for whole steps, so that the request stays the same while the lane moves only slightly. */
function useSummary(volume, archive, lane, width) {
  const steps = width > 400 ? 240 : 120;
  const step = lane.span.length / steps;
  const from = Math.floor(lane.from / step) * step;
  const path = volumePath(volume, '/timeline', {
    archive,
    from: new Date(from).toISOString(),
    to: new Date(from + (steps + 1) * step).toISOString(),
    steps: steps + 1,
  });
  return useQuery(width > 0 ? path : null, { every: 15 * SECOND, delay: 60 }).data;
}

const bar = (left, right) => `M${left} ${TRACK_TOP + 5}H${right}v${TRACK_HEIGHT - 10}H${left}z`;

function continuous(data, x) {
  const start = index => millis(data.from) + index * data.stepMillis;
  const known = time =>
    clamp(time, millis(data.oldest), Math.max(millis(data.newest), millis(data.unchangedUntil)));
  return data.steps
    .filter(step => step.continuous)
    .map(step => bar(x(known(start(step.index))), x(known(start(step.index + 1)))))
    .join('');
}

/** Neighbouring steps overlap a little, so that dense points form one bar. */
function points(steps, stepWidth, x) {
  return steps
    .map((step, i) => {
      const joins = steps[i + 1]?.index === step.index + 1 && step.continuous;
      const right = joins ? x(steps[i + 1].first) : x(step.last);
      return bar(x(step.first) - 1.25, Math.min(right, x(step.last) + 2 * stepWidth) + 1.25);
    })
    .join('');
}

/** Leads the eye from the window to the lane below. */
function lens(left, right, width) {
  const [top, bottom] = [TRACK_TOP + TRACK_HEIGHT + 1, LANE_HEIGHT + TRACK_TOP];
  const curve = (from, to) => `${from} ${bottom - 12} ${to} ${top + 30}`;
  return el('path.lens', {
    d:
      `M${left} ${top}H${right}C${curve(right, width)} ${width} ${bottom}H0` +
      `C0 ${top + 30} ${left} ${bottom - 12} ${left} ${top}z`,
  });
}

function frame(left, right) {
  const width = Math.max(6, right - left);
  return el('rect.window', {
    x: (left + right - width) / 2,
    y: TRACK_TOP - 1,
    width,
    height: TRACK_HEIGHT + 2,
    rx: 2,
  });
}

function tickMark({ text }, at, width) {
  const half = (text.length * CHARACTER_PIXELS) / 2;
  return (
    at > half - 8 &&
    at < width - half + 8 && [
      el('path.tick', { d: `M${at} ${TRACK_TOP + TRACK_HEIGHT}v4` }),
      el('text', { x: at, y: 64 }, text),
    ]
  );
}

function flag(text, at, laneWidth) {
  const width = text.length * CHARACTER_PIXELS + 16;
  const middle = clamp(at, width / 2 - 12, laneWidth - width / 2 + 12);
  return [
    el('rect.cursor', { x: middle - width / 2, y: -2, width, height: 19, rx: 5 }),
    el('text.flag', { x: middle, y: 11.5 }, text),
  ];
}

/** The marks above the track: first their shapes, then as many words as fit between them. */
function tags(marks, gaps, x, width, cursor) {
  const taken = cursor === null ? [] : [[cursor - 46, cursor + 34]];
  const take = (left, right) =>
    left > -8 &&
    right < width + 20 &&
    taken.every(([from, to]) => right <= from || left >= to) &&
    taken.push([left, right]);
  const drawTag = (text, left) =>
    take(left, left + text.length * CHARACTER_PIXELS + 4) &&
    el('text.tag', { x: left + 2, y: 13 }, text);
  const kinds = Object.keys(SHAPES);
  const shown = kinds
    .flatMap(kind => marks.filter(mark => mark.kind === kind))
    .flatMap(mark => {
      // One point can have all three marks.
      const others = marks.filter(
        other => other.gid === mark.gid && kinds.indexOf(other.kind) < kinds.indexOf(mark.kind),
      );
      const at = x(mark.time) - 14 * others.length;
      return take(at - 6.5, at + 6.5) ? [{ ...mark, at }] : [];
    });
  const tagTexts = { label: mark => shortened(mark.text), proof: () => 'Verified', lock: () => '' };
  return [
    shown.map(mark => [
      el('g', { transform: `translate(${mark.at})` }, markShape(mark.kind)),
      tagTexts[mark.kind](mark) && drawTag(tagTexts[mark.kind](mark), mark.at + 7),
    ]),
    gaps.map(gap => drawTag(`Gap, ${duration(millis(gap.to) - millis(gap.from))}`, x(gap.from))),
  ];
}

const shortened = text =>
  text.length > TAG_CHARACTERS_MAX ? text.slice(0, TAG_CHARACTERS_MAX - 1) + '…' : text;
