// The chosen restore point. It is kept in the URL, so that it can be reloaded and sent to others.

import { h } from '/vendor/preact.js';
import { useEffect, useRef, useState } from '/vendor/hooks.js';
import { now, useQuery, volumePath } from './api.js';
import { el } from './dom.js';
import { SECOND, full, millis, typed, zone } from './format.js';
import { change } from './route.js';

/** Finds the last point before a moment even where 'restore --at' would refuse it. */
const ANY_GAP = '36500d';

/** Browsers limit how often a page may change its URL, and a drag would exceed that. */
const URL_AFTER = 150;

/**
 * A choice is { at }, { gid }, or {} for the newest point. Returns the point and its neighbours.
 *
 * @param every how often the newest point is looked up again; 0 for never
 */
export function useChosenPoint(volume, parameters, every = 5 * SECOND) {
  const [pending, setPending] = useState(null);
  useEffect(() => {
    const timer = pending && setTimeout(() => change({ at: '', gid: '', ...pending }), URL_AFTER);
    return () => clearTimeout(timer);
  }, [pending]);
  useEffect(() => setPending(null), [parameters.at, parameters.gid]);
  const { at, gid } = pending ?? parameters;
  const archive = parameters.archive;
  const isNewest = at === undefined && gid === undefined;
  const { data, error, isCurrent } = useQuery(
    volumePath(volume, '/point', { at, gid, archive, maxGap: at && ANY_GAP }),
    { every: isNewest ? every : 0, delay: at ? 60 : 0 },
  );
  const isTooEarly = at !== undefined && error?.code === 'point-not-found';
  const [oldest] =
    useQuery(isTooEarly ? volumePath(volume, '/points', { archive, after: -1, limit: 1 }) : null)
      .data ?? [];
  const next = oldest ?? data?.next;
  const moment = millis(at ?? data?.point.time);
  return {
    point: data?.point,
    previous: data?.previous && { gid: data.previous.gid },
    next: next && { gid: next.gid },
    found: data,
    moment: Number.isNaN(moment) ? undefined : moment,
    archive,
    error: oldest
      ? { message: 'there is no point this early', found: `the oldest is of ${full(oldest.time)}` }
      : error,
    isCurrent,
    isNewest,
    choose: setPending,
    // The archives of a volume need not have the same points.
    chooseArchive: name => change({ archive: name, gid: '', at: isNewest ? '' : data?.point.time }),
  };
}

export const momentField = chosen => h(MomentField, { chosen });

function MomentField({ chosen }) {
  const [draft, setDraft] = useState(null);
  const input = useRef();
  const shown = chosen.moment === undefined ? '' : typed(chosen.moment);
  function commit() {
    if (draft === null || draft === shown) return setDraft(null);
    const time = parse(draft);
    input.current.setCustomValidity(time ? '' : `Type a time such as ${typed(now())}`);
    if (!input.current.reportValidity()) return undefined;
    chosen.choose(time > now() ? {} : { at: time.toISOString() });
    return setDraft(null);
  }
  const step = (id, label, sign, choice) =>
    el(
      'button',
      {
        id,
        'aria-label': label,
        'aria-disabled': !choice,
        onClick: () => choice && chosen.choose(choice),
      },
      sign,
    );
  return el(
    'div.field',
    el('label', { for: 'moment' }, 'Moment ', el('small', `in ${zone(chosen.moment ?? now())}`)),
    el(
      'div.seg',
      step('previous-point', 'Previous point', '‹', chosen.previous),
      el('input#moment', {
        ref: input,
        value: draft ?? shown,
        autocomplete: 'off',
        // The newest point moves on, which must not change the text while it is being edited.
        onFocus: () => setDraft(draft ?? shown),
        onInput: event => setDraft(event.target.value),
        onChange: commit,
        onBlur: () => {
          input.current.setCustomValidity('');
          setDraft(null);
        },
      }),
      step('next-point', 'Next point', '›', chosen.next),
    ),
  );
}

/** "2027-01-12 09:41:24" in the browser's zone. Seconds, time or date may be missing. */
function parse(text) {
  const [, date, hour = '0', rest = ':00'] =
    text.trim().match(/^(\d{4}-\d\d-\d\d)?[ T]*(?:(\d\d?)(:\d\d(?::\d\d)?))?$/) ?? [];
  if (!date && hour === '0' && !/^0:/.test(text.trim())) return null;
  const time = new Date(`${date ?? typed(now()).slice(0, 10)}T${hour.padStart(2, '0')}${rest}`);
  return Number.isNaN(time.getTime()) ? null : time;
}
