// Policies and schedules.

import { useRunButtons } from './actions.js';
import { coversAll, now, useQuery } from './api.js';
import { el, joined } from './dom.js';
import { SECOND, count, minute, names } from './format.js';
import { card, command, commandLine, failure, loading, state, table } from './parts.js';

const POLL_INTERVAL = 30 * SECOND;

/** As in ScheduledRunKind.isPermittedByToken, which the worker enforces. */
const RUNNABLE = [
  'backup',
  'backup-hash',
  'snapshot',
  'multi-volume-snapshot',
  'verify',
  'verify-source',
  'drill',
];

export function Schedules() {
  const { button, outcome } = useRunButtons('/schedule/runs');
  const schedules = useQuery('/schedules', { every: POLL_INTERVAL });
  const policies = useQuery(coversAll() ? '/policies' : null, { every: POLL_INTERVAL }).data ?? [];
  return [
    el('div.title', el('div', el('h1', 'Schedules'), el('p', 'What runs automatically, and when'))),
    policies.length > 0 &&
      card(
        'policies',
        'Policies',
        null,
        table(
          [
            ['Policy'],
            ['Volumes', 'long'],
            ['Backups', 'long'],
            ['Keeps', 'w long'],
            ['Copies to', 'w'],
          ],
          policies.map(policy => ({
            key: policy.policy,
            cells: [
              el('b', policy.policy),
              names(policy.covers, 5) || `none match ${policy.volumes}`,
              policy.when,
              policy.keep ?? 'all points',
              joined(policy.copies),
            ],
          })),
        ),
      ),
    card(
      'schedules',
      'Schedules',
      null,
      outcome && el('div.form', outcome),
      schedules.error
        ? failure(schedules.error)
        : !schedules.data
          ? loading()
          : schedules.data.length === 0
            ? el(
                'div.form.narrow',
                el('p.note', 'There are no schedules. This backs up all volumes every hour:'),
                command(commandLine('policy', 'add', 'hourly', '--volumes', '*', '--every', '1h')),
              )
            : table(
                [
                  ['Schedule'],
                  ['Runs', 'w'],
                  ['Volumes', 'w long'],
                  ['When', 'w long'],
                  ['Last scheduled run'],
                  ['Next', 'w r'],
                  ['Action', 'r'],
                ],
                schedules.data.map(schedule => scheduleRow(schedule, button)),
              ),
    ),
  ];
}

function scheduleRow(schedule, button) {
  const { outcome } = schedule;
  const isFine = outcome === 'completed';
  const last = !outcome
    ? el('span.unknown', schedule.last ? 'Unknown' : 'None yet')
    : outcome === 'running'
      ? state('busy', 'Running')
      : el(
          'span',
          { class: isFine ? 'ok' : outcome.startsWith('completed') ? 'warn' : 'bad' },
          `${outcome.startsWith('completed') ? 'Done' : 'Failed'}, ${minute(schedule.last, now())}`,
        );
  const reason = joined([
    !isFine && outcome !== 'running' && outcome,
    schedule.missed > 0 && `${count(schedule.missed, 'run')} missed`,
  ]).join('');
  return {
    key: schedule.schedule,
    'data-name': schedule.schedule,
    cells: [
      el('b', schedule.schedule),
      schedule.run,
      names(schedule.volumes.split(','), 5),
      schedule.when,
      [last, reason && el('p.reason', { title: reason }, reason)],
      schedule.paused ? '–' : schedule.next ? minute(schedule.next, now()) : 'unknown',
      schedule.paused
        ? el('span.warn', 'Paused')
        : RUNNABLE.includes(schedule.run) && button('', 'Run now', { schedule: schedule.schedule }),
    ],
  };
}
