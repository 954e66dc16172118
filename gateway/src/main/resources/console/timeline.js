// The restore points of a volume, from years down to seconds, or as a list.

import { h } from '/vendor/preact.js';
import { useEffect, useRef, useState } from '/vendor/hooks.js';
import { now, useQuery, volumePath } from './api.js';
import { el, joined } from './dom.js';
import { MINUTE, SECOND, bytes, capital, count, duration, full, millis, zone } from './format.js';
import { Lane, markShape } from './lane.js';
import { live } from './live.js';
import { card, empty, failure, loading, table } from './parts.js';
import { SPANS, clamp, covering, laneSpans, placeLanes } from './scale.js';

const LIST_SIZE = 10;

/** The last lane of a volume with scheduled backups has room for about this many points. */
const POINTS_IN_VIEW = 8;

/**
 * @param volume as GET /volumes/{volume} describes it
 * @param chosen what useChosenPoint returns
 */
export function Timeline({ volume, chosen }) {
  const [isList, setList] = useState(false);
  const [zoom, setZoom] = useState(0);
  const archive = chosen.archive;
  const whole = useQuery(volumePath(volume.name, '/timeline', { archive, steps: 1 }), {
    every: 15 * SECOND,
  });
  const data = whole.data;
  const finest = clamp(usualSpan(volume, data) + zoom, 0, SPANS.length - 4);
  const zoomButton = (id, label, sign, change, disabled) =>
    el(
      'button',
      { id, 'aria-label': label, disabled, onClick: () => setZoom(zoom + change) },
      sign,
    );
  const hasPoints = data?.points > 0;
  const props = { volume: volume.name, archive, chosen, whole: data, finest };
  return card(
    'points',
    data ? `Restore points at ${data.archive}` : 'Restore points',
    el(
      'div.actions',
      archiveChoice(volume, archive ?? data?.archive, chosen),
      hasPoints &&
        el(
          'p.seg',
          !isList && zoomButton('zoom-out', 'Zoom out', '−', 1, finest === SPANS.length - 4),
          !isList && zoomButton('zoom-in', 'Zoom in', '+', -1, finest === 0),
          el(
            'button#newest',
            { 'aria-pressed': chosen.isNewest, onClick: () => chosen.choose({}) },
            'Newest',
          ),
        ),
    ),
    whole.error
      ? failure(whole.error)
      : !data
        ? loading()
        : !hasPoints
          ? empty('This archive has no restore point of the volume yet.')
          : h(isList ? PointList : Lanes, props),
    hasPoints &&
      el(
        'footer.legend',
        !isList && legend(),
        el('span', `Times in ${zone(now())}`),
        el(
          'button#toggle-list.quiet',
          { onClick: () => setList(!isList) },
          isList ? 'Show as timeline' : 'Show as list',
        ),
      ),
  );
}

function usualSpan(volume, whole) {
  if (volume.kind === 'logged' || volume.capture || !(whole?.points > 1)) return covering(2 * MINUTE);
  const interval = (millis(whole.newest) - millis(whole.oldest)) / (whole.points - 1);
  return covering(clamp(POINTS_IN_VIEW * interval, 2 * MINUTE, 24 * 60 * MINUTE));
}

function archiveChoice(volume, archive, chosen) {
  const all = [...volume.hops.archives, ...volume.hops.replicas].map(copy => copy.server);
  return (
    all.length > 1 &&
    el(
      'select#archive',
      {
        'aria-label': 'Archive',
        value: archive,
        onChange: event => chosen.chooseArchive(event.target.value),
      },
      all.map(name => el('option', { value: name }, name)),
    )
  );
}

function legend() {
  const item = (shape, text) =>
    el('span', el('svg', { viewBox: '-7 2 14 14', 'aria-hidden': true }, shape), text);
  const square = name => el(`rect.${name}`, { x: -7, y: 2, width: 14, height: 14, rx: 2 });
  return [
    item(el('rect.points', { x: -1.5, y: 2, width: 3, height: 14 }), 'Point'),
    item(square('quiet'), 'Continuous'),
    item(square('gap'), 'Gap'),
    item(markShape('label'), 'Label'),
    item(markShape('proof'), 'Verified'),
    item(markShape('lock'), 'Locked'),
  ];
}

function Lanes({ volume, archive, chosen, whole, finest }) {
  const placed = useRef([]);
  const { point, choose } = chosen;
  const end = Math.max(millis(live.overview.time), millis(point?.time ?? 0));
  const spans = laneSpans(end - millis(whole.oldest), finest);
  const moment = chosen.moment ?? end;
  // While the newest point is chosen, the lanes move on with the time.
  const lanes = placeLanes(spans, moment, end, chosen.isNewest ? [] : placed.current);
  placed.current = lanes;

  function onKeyDown(event) {
    const jump = span => ({
      at: new Date(clamp(moment + span, millis(whole.oldest) + 1, end)).toISOString(),
    });
    const leap = spans.at(event.shiftKey ? -2 : -1).length;
    const choice = {
      ArrowLeft: chosen.previous,
      ArrowDown: chosen.previous,
      ArrowRight: chosen.next,
      ArrowUp: chosen.next,
      PageDown: jump(-leap),
      PageUp: jump(leap),
      Home: { at: whole.oldest },
      End: {},
    };
    if (!(event.key in choice) || event.altKey || event.metaKey) return;
    event.preventDefault();
    if (choice[event.key]) choose(choice[event.key]);
  }

  return el(
    'div#timeline.timeline',
    {
      role: 'slider',
      tabIndex: 0,
      'aria-label': 'Restore point. Arrow keys move by one point, page keys by more.',
      'aria-valuemin': millis(whole.oldest),
      'aria-valuemax': end,
      'aria-valuenow': millis(point?.time ?? end),
      'aria-valuetext': point ? `Point ${point.gid} of ${full(point.time)}` : 'No point',
      onKeyDown,
    },
    el(
      'svg.defs',
      el(
        'pattern#hatch',
        { width: 5, height: 5, patternUnits: 'userSpaceOnUse', patternTransform: 'rotate(45)' },
        el('path', { d: 'M1 0v5' }),
      ),
    ),
    lanes.map((lane, i) =>
      h(Lane, { key: i, volume, archive, lane, inner: lanes[i + 1], point, moment, choose }),
    ),
  );
}

/** Newest first. Begins at the chosen point. */
function PointList({ volume, archive, chosen, whole }) {
  const [page, setPage] = useState(
    chosen.isNewest || !chosen.point ? {} : { before: chosen.point.gid + 1 },
  );
  useEffect(() => {
    if (chosen.isNewest) setPage({});
  }, [chosen.isNewest]);
  const { data, error } = useQuery(
    volumePath(volume, '/points', { archive, limit: LIST_SIZE, ...page }),
    { every: 15 * SECOND },
  );
  if (!data) return error ? failure(error) : loading();
  const [oldest, newest] = [data[0], data.at(-1)];
  const verified = new Set(whole.marks.filter(mark => mark.kind === 'proof').map(mark => mark.gid));
  const rows = data
    .toReversed()
    .map(point => ({
      key: point.gid,
      'aria-current': point.gid === chosen.point?.gid,
      cells: [
        el('button.quiet', { onClick: () => chosen.choose({ gid: point.gid }) }, full(point.time)),
        point.gid,
        joined([
          point.label && el('b', point.label),
          verified.has(point.gid) && 'verified',
          point.lockedUntil && `locked until ${full(point.lockedUntil)}`,
        ]),
        bytes(point.storedBytes),
      ],
    }));
  const turn = (label, disabled, to) =>
    el('button', { disabled, onClick: () => setPage(to) }, label);
  return el(
    'div#point-list',
    table([['Time'], ['Point', 'r'], ['Marks', 'long'], ['Stored', 'w r']], rows),
    el(
      'div.pager',
      el('p.note', `${count(whole.points, 'point')} since ${full(whole.oldest)}`),
      el(
        'p.seg',
        turn('Newer', !newest || millis(newest.time) >= millis(whole.newest), {
          after: newest?.gid,
        }),
        turn('Older', !oldest || oldest.time === whole.oldest, { before: oldest?.gid }),
      ),
    ),
    notable('gap', whole.gaps, gap => [
      `${full(gap.from)}, for ${duration(millis(gap.to) - millis(gap.from))}. ${capital(gap.reason)}`,
    ]),
    notable(
      'label',
      whole.marks.filter(mark => mark.kind === 'label'),
      mark => [
        el('button.quiet', { onClick: () => chosen.choose({ gid: mark.gid }) }, mark.text),
        ` ${full(mark.time)}`,
      ],
    ),
  );
}

function notable(name, all, describe) {
  return (
    all.length > 0 &&
    el(
      'details.notable',
      el('summary', count(all.length, name)),
      el(
        'ul',
        all.toReversed().map(item => el('li', describe(item))),
      ),
    )
  );
}
