// Runs with their progress.

import { h } from '/vendor/preact.js';
import { useState } from '/vendor/hooks.js';
import { now, useQuery } from './api.js';
import { el, joined } from './dom.js';
import { SECOND, bytes, capital, duration, full, millis, minute, names } from './format.js';
import { isStale } from './live.js';
import {
  card,
  command,
  commandLine,
  empty,
  propertyList,
  failure,
  filterField,
  loading,
  localised,
  state,
  table,
} from './parts.js';
import { link, query } from './route.js';

const POLL_INTERVAL = 5 * SECOND;
const LISTED_MAX = 200;
const PAGE_SIZE = 12;

/** Each of these asks a worker for its progress. The others show only their state. */
const FOLLOWED_MAX = 6;

/** Other types are shown as their words: "SetRetention" as "Set retention". */
const TYPES = {
  AddVolume: 'Add',
  DeleteVolume: 'Delete',
  DeletePoint: 'Delete a point of',
  FullBackup: 'Full backup of',
  HashBackup: 'Back up',
  RestoreDrill: 'Rehearse a restore of',
  RestoreSource: 'Roll back',
  Retain: 'Apply the retention of',
  Snapshot: 'Snapshot of',
  VerifySource: 'Verify the source of',
  VerifyAll: 'Scrub',
  VerifyRestore: 'Verify',
};

const FLAGS = {
  TASKS_FAILING: 'Its steps keep failing',
  NO_POLLERS: 'No worker',
  NOT_PICKED_UP: 'No worker takes it',
  PAUSED: 'Paused',
};

const humanize = name => capital(name.replace(/(?<=[a-z])(?=[A-Z])|[_-]/g, ' ').toLowerCase());
const hasFailed = run => ['FAILED', 'TIMED_OUT', 'TERMINATED'].includes(run.state);
const took = run => duration(millis(run.ended ?? now()) - millis(run.started));

function title({ type, workflowType, volume, workflowId }) {
  const kind = type ?? workflowType;
  if (kind !== 'ForEachVolume') return `${TYPES[kind] ?? humanize(kind)} ${volume ?? ''}`.trim();
  // Only the id tells what such a run does: "for-each-volume/TYPE/VOLUMES", or a schedule's name.
  const [, name, volumes] = workflowId.split('/');
  return volumes && workflowId.startsWith('for-each-volume/')
    ? title({ type: name, volume: names(volumes.split(',')) })
    : `Schedule ${(name ?? workflowId).replace(/-\d{4}-\d\d-\d\dT.*/, '')}`;
}

export function runLink({ workflowId, runId }, text) {
  return workflowId ? el('a', { href: link('runs', workflowId, { runId }) }, text) : text;
}

/** How a run ended stays true without news, but not that it is running. */
export function runState(run) {
  if (run.state === 'COMPLETED') return el('span.state.ok', 'Done');
  if (hasFailed(run)) return el('span.state.bad', humanize(run.state));
  if (run.ended) return el('span.state.unknown', humanize(run.state));
  if (run.flags.length > 0) return state('warn', FLAGS[run.flags[0]] ?? humanize(run.flags[0]));
  return run.waiting?.length > 0 ? state('warn', 'Waiting') : state('busy', humanize(run.state));
}

/** The step, the rate, the remaining time, and what the run waits for. */
export function progress({ step, progress: done, bytesPerSecond, secondsLeft, waiting, alarm }) {
  const hasTotal = done?.bytesTotal > 0;
  return [
    hasTotal &&
      el('progress', { max: done.bytesTotal, value: done.bytesDone, 'aria-label': 'Done' }),
    el(
      'p',
      joined([
        step && capital(step),
        hasTotal && `${bytes(done.bytesDone)} of ${bytes(done.bytesTotal)}`,
        bytesPerSecond > 0 && `${bytes(bytesPerSecond)}/s`,
        secondsLeft != null && `${duration(secondsLeft * SECOND)} left`,
      ]),
    ),
    waiting.map(wait => el('p', `Waits for ${localised(wait.text)}`)),
    alarm && el('p', el('strong', alarm)),
  ];
}

export function Runs({ parameters: { volume } }) {
  const [filter, setFilter] = useState('');
  const all = useQuery(`/runs${query({ volume, limit: LISTED_MAX })}`, { every: POLL_INTERVAL });
  const open = useQuery(`/runs${query({ volume, open: true })}`, { every: POLL_INTERVAL });
  const matches = run => title(run).toLowerCase().includes(filter.trim().toLowerCase());
  const running = (open.data ?? []).filter(matches);
  const ended = (all.data ?? [])
    .filter(run => run.ended && matches(run))
    .sort((a, b) => millis(b.ended) - millis(a.ended));
  const pending = reply => (reply.error ? failure(reply.error) : !reply.data && loading());
  return [
    el(
      'div.title',
      el(
        'div',
        el('h1', volume ? `Runs of ${volume}` : 'Runs'),
        el(
          'p',
          all.data && open.data
            ? `${running.length} running · ${ended.length} ended recently, ` +
                `${ended.filter(hasFailed).length || 'none'} of them failed`
            : 'Backups, copies, checks and restores',
        ),
      ),
      filterField('Filter by volume or kind', filter, setFilter),
    ),
    all.data?.some(run => run.source === 'ledger') &&
      el(
        'p.card.banner',
        el(
          'span.unknown',
          'Temporal does not answer. These are only the operations that the servers know of.',
        ),
      ),
    card(
      'open-runs',
      'Running',
      null,
      pending(open) ||
        (running.length === 0
          ? empty(isStale() ? 'Unknown.' : 'Nothing is running.')
          : el(
              'table',
              el(
                'thead',
                el(
                  'tr',
                  el('th', 'Run'),
                  el('th', 'State'),
                  el('th', 'Progress'),
                  el('th.w.r', 'For'),
                ),
              ),
              el(
                'tbody',
                running.map((run, index) =>
                  h(OpenRun, {
                    key: run.runId ?? run.operation,
                    run,
                    isFollowed: index < FOLLOWED_MAX,
                  }),
                ),
              ),
            )),
    ),
    h(Ended, { ended, pending: pending(all) }),
  ];
}

function OpenRun({ run, isFollowed }) {
  const path = `/run${query({ id: run.workflowId, runId: run.runId })}`;
  const { data } = useQuery(isFollowed && run.workflowId ? path : null, { every: POLL_INTERVAL });
  return el(
    'tr',
    el('td', runLink(run, title(run))),
    el('td', runState(data ?? run)),
    el('td.progress', data && progress(data)),
    el('td.w.r', took(run)),
  );
}

function Ended({ ended, pending }) {
  const [onlyFailed, setOnlyFailed] = useState(false);
  const [limit, setLimit] = useState(PAGE_SIZE);
  const runs = onlyFailed ? ended.filter(hasFailed) : ended;
  const choice = (label, value) =>
    el(
      'button',
      { 'aria-pressed': onlyFailed === value, onClick: () => setOnlyFailed(value) },
      label,
    );
  return card(
    'ended-runs',
    'Ended',
    el('p.seg', choice('All', false), choice('Failed', true)),
    pending ||
      (runs.length === 0
        ? empty('No such runs.')
        : table(
            [['Run'], ['Result'], ['Id', 'x long'], ['Took', 'w r'], ['Ended', 'r']],
            runs
              .slice(0, limit)
              .map(run => ({
                key: run.runId ?? run.operation,
                cells: [
                  runLink(run, title(run)),
                  runState(run),
                  el('code', run.workflowId ?? run.operation),
                  took(run),
                  minute(run.ended, now()),
                ],
              })),
          )),
    runs.length > limit &&
      el(
        'footer',
        el('button.quiet', { onClick: () => setLimit(limit + 4 * PAGE_SIZE) }, 'Show more'),
      ),
  );
}

export function Run({ name, parameters: { runId } }) {
  const { data: run, error } = useQuery(`/run${query({ id: name, runId })}`, { every: POLL_INTERVAL });
  if (!run)
    return [el('div.title', el('h1', name)), error ? el('div.card', failure(error)) : loading()];
  const json = value =>
    value &&
    el(
      'pre',
      JSON.stringify(value, null, 2)
        .split('\n')
        .map(line => [line, el('br')]),
    );
  return [
    el(
      'div.title',
      el('div', el('h1', title(run)), el('p#run-state', runState(run))),
      // Only a web address may become a link.
      /^https?:\/\//.test(run.temporalUrl) &&
        el(
          'a#temporal.button',
          { href: run.temporalUrl, target: '_blank', rel: 'noopener noreferrer' },
          'Open in Temporal',
        ),
    ),
    run.error && el('div.card', failure(run.error)),
    card(
      'run',
      'Details',
      el('p', el('code', run.workflowId)),
      propertyList([
        ['Progress', !run.ended && progress(run)],
        [
          'Volume',
          run.volume &&
            run.workflowType !== 'ForEachVolume' &&
            el('a', { href: link('volumes', run.volume) }, run.volume),
        ],
        ['Plan', run.plan && capital(run.plan)],
        ['Started', full(run.started)],
        ['Ended', run.ended && `${full(run.ended)}, after ${took(run)}`],
        ['Result', json(run.result)],
        ['Input', run.input && el('details', el('summary', 'Show'), json(run.input))],
      ]),
    ),
    !run.ended &&
      card(
        'cancel',
        'To cancel it',
        null,
        el('div.form.narrow', command(commandLine('run', 'cancel', run.workflowId))),
      ),
  ];
}
