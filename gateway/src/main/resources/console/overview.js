// The first page answers three questions: can everything be restored, up to which
// moment, and what must be done now.

import { h } from '/vendor/preact.js';
import { coversAll, now, useQuery } from './api.js';
import { el, joined } from './dom.js';
import { firstFindings, unknownList } from './findings.js';
import {
  DAY,
  SECOND,
  bytes,
  capital,
  clock,
  count,
  date,
  day,
  duration,
  millis,
  minute,
  moment,
  names,
  zone,
} from './format.js';
import { noLeader } from './hosts.js';
import { age, isStale, live } from './live.js';
import {
  TONES,
  card,
  command,
  commandLine,
  diskUse,
  empty,
  hero,
  localised,
  state,
} from './parts.js';
import { link } from './route.js';
import { Rows, hasNothing } from './rows.js';

const FINDINGS_MAX = 3;
const ROWS_FIRST = 12;
const RUNNING_MAX = 4;

export function Overview() {
  const overview = live.overview;
  const { findings, rows } = overview;
  return [
    verdict(overview),
    firstFindings(findings, FINDINGS_MAX),
    unknownList(overview),
    rows.length > 0 && findings.length === 0 && figures(rows),
    h(Rows, { first: ROWS_FIRST }),
    unprotected(overview.unprotected),
    el('div.two', archives(overview.servers), h(Running, { running: overview.running })),
  ];
}

export function Volumes() {
  return [
    el('div.title', el('div', el('h1', 'Volumes'), el('p', inventory(live.overview.rows)))),
    h(Rows),
    unprotected(live.overview.unprotected),
  ];
}

function verdict({ rows, findings, level, time, catalog, unprotected }) {
  if (isStale()) {
    return hero(
      'unknown',
      `No news since ${moment(time, now())}`,
      'Whether everything can be restored is unknown. Backups do not depend on the console. ',
      "To find out, type 'backstay check' on a host.",
    );
  }
  const todo =
    findings.length > 1
      ? 'Begin with the first finding.'
      : findings.length === 1
        ? 'The finding below says what to do.'
        : level === 'OK'
          ? 'Nothing needs you now.'
          : "Type 'backstay doctor' on a host to find out more.";
  const good = rows.filter(row => row.restorable === 'YES');
  // A volume that cannot be restored is worse news.
  if (catalog && !catalog.leader && good.length === rows.length) return noLeader(todo);
  if (rows.length === 0) {
    return level === 'UNKNOWN'
      ? hero('unknown', 'The state of the backups is unknown', todo)
      : hero('unknown', 'Nothing is backed up yet', 'Add a VM or a volume to begin.');
  }
  const lost = rows.filter(hasNothing);
  const unsure = rows.filter(row => row.restorable !== 'YES' && !lost.includes(row));
  const list = some => names(some.map(row => row.name));
  const reach = good.length > 0 && `up to ${moment(oldest(good), now())} or later`;
  const others = reach ? `${count(good.length, 'other')} can be restored ${reach}. ` : '';
  if (lost.length > 0) {
    const caveat = unsure.length > 0 ? `No archive answers for ${list(unsure)}. ` : '';
    return hero('bad', `${list(lost)} cannot be restored`, caveat, others, todo);
  }
  if (unsure.length > 0) {
    return hero(
      level === 'CRITICAL' ? 'bad' : 'unknown',
      `No archive answers for ${list(unsure)}`,
      others,
      todo,
    );
  }
  const unhealthy = rows.filter(row => row.level !== 'OK');
  if (unhealthy.length > 0) {
    const verb = unhealthy.length === 1 ? 'needs' : 'need';
    return hero(
      TONES[level],
      `${list(unhealthy)} ${verb} attention`,
      `The backups of all volumes can be restored, ${reach}. `,
      todo,
    );
  }
  if (level !== 'OK') {
    return hero(
      TONES[level],
      'Everything can be restored, but the group needs attention',
      `${inventory(rows)}, ${reach}. `,
      todo,
    );
  }
  return unprotected.length > 0
    ? hero(
        'ok',
        'Everything that is backed up can be restored',
        `${inventory(rows)}. `,
        `There is no backup of ${list(unprotected)}.`,
      )
    : hero('ok', 'Everything can be restored', `${inventory(rows)}. `, todo);
}

function inventory(rows) {
  const vms = rows.filter(row => row.kind === 'VM').length;
  const volumes = rows.length - vms;
  return joined(
    [
      vms > 0 && count(vms, 'virtual machine'),
      (volumes > 0 || vms === 0) && count(volumes, 'volume'),
    ],
    ' and ',
  ).join('');
}

/** The moment up to which all of the rows can be restored. */
function oldest(rows) {
  return Math.min(now(), ...rows.filter(row => row.upTo).map(row => millis(row.upTo)));
}

function figures(rows) {
  const figure = (name, value, note) => el('div', el('dt', name), el('dd', el('b', value), note));
  const share = some => [some.length, el('small', ` of ${rows.length}`)];
  const good = rows.filter(row => row.restorable === 'YES');
  const upTo = (name, some) => {
    if (some.length === 0) return null;
    const time = oldest(some);
    const value = date(time) === date(now()) ? clock(time) : `${day(time)}, ${clock(time)}`;
    return figure(
      name,
      [value, el('small', ` ${zone(time)}`)],
      `${duration(now() - time)} ago at most`,
    );
  };
  const proofs = rows.filter(row => row.proven).map(row => millis(row.proven));
  return el(
    'dl#figures.card.stats',
    figure('Restorable', isStale() ? 'Unknown' : share(good), `confirmed ${duration(age())} ago`),
    upTo(
      'Continuous, up to',
      good.filter(row => row.backup === 'continuous'),
    ),
    upTo(
      'Backups, up to',
      good.filter(row => !['continuous', 'retired'].includes(row.backup)),
    ),
    figure(
      'Proven this week',
      share(proofs.filter(time => now() - time < 7 * DAY)),
      proofs.length > 0
        ? `newest proof ${duration(now() - Math.max(...proofs))} ago`
        : 'none was compared with its source',
    ),
  );
}

function unprotected(vms) {
  return (
    vms.length > 0 &&
    card(
      'unprotected',
      'VMs without a backup',
      null,
      el(
        'div.form.narrow',
        el(
          'p',
          names(
            vms.map(vm => `${vm.name} on ${vm.host}`),
            12,
          ),
          '.',
        ),
        el('p.note', `To back up ${vms[0].name}:`),
        command(commandLine('vm', 'add', vms[0].name, '--host', vms[0].host)),
      ),
    )
  );
}

function archives(servers) {
  const all = servers.filter(server => server.role.toLowerCase() === 'archive');
  return (
    all.length > 0 &&
    card(
      'archives',
      'Archives',
      el('a', { href: link('hosts') }, 'Hosts and disks'),
      el(
        'ul.rows',
        all.map(server =>
          diskUse(server, joined([`on ${server.host}`, ...Object.values(server.labels)], ', ')),
        ),
      ),
    )
  );
}

function Running({ running }) {
  const schedules = useQuery(coversAll() ? '/schedules' : null, { every: 60 * SECOND }).data;
  const [next] = (schedules ?? [])
    .filter(schedule => schedule.next && millis(schedule.next) > now())
    .sort((a, b) => millis(a.next) - millis(b.next));
  const more = running.length - RUNNING_MAX;
  return card(
    'running',
    'Running now',
    el('a', { href: link('runs') }, 'All runs'),
    running.length > 0
      ? el('ul.rows', running.slice(0, RUNNING_MAX).map(operation))
      : empty(isStale() ? 'Unknown.' : 'Nothing is running.'),
    (more > 0 || next) &&
      el(
        'footer',
        more > 0
          ? `${more} more are running.`
          : `Next: schedule ${next.schedule} at ${minute(next.next, now())}.`,
      ),
  );
}

function operation({ kind, volume, server, bytesDone, bytesTotal, waiting }) {
  const kindLabel = capital(kind.replaceAll('-', ' '));
  const name = `${kindLabel}${/backup|snapshot/.test(kind) ? ' of' : ''} ${volume}`;
  return el(
    'li',
    el(
      'p',
      el('b', name),
      `at ${server}`,
      bytesTotal > 0 && el('span', `${bytes(bytesDone)} of ${bytes(bytesTotal)}`),
    ),
    el('progress', { max: bytesTotal || 1, value: bytesDone ?? 0, 'aria-label': name }),
    waiting && el('p.problem', state('warn', `Waits for ${localised(waiting.text)}`)),
  );
}
