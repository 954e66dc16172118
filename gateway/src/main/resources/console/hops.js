// The path of a volume's data, with what waits at each hop.

import { now } from './api.js';
import { el, joined } from './dom.js';
import { stateLabel } from './findings.js';
import { SECOND, bytes, count, duration, millis, minute, moment } from './format.js';
import { isStale, live } from './live.js';
import { TONES, card, state } from './parts.js';
import { findRow, isLost } from './rows.js';

/** As for the finding "log-late". */
const LATE_SECONDS = 60;

export function hops(volume) {
  const { proxies, archives, replicas } = volume.hops;
  const isLogged = volume.kind === 'logged';
  const rate = volume.log?.bytesPerSecond > 0 ? `${bytes(volume.log.bytesPerSecond)}/s` : 'log';
  const schedule = findRow(volume.name)?.backup;
  const stages = [
    ['', [storage(volume), ...volume.standbys.map(standby)]],
    [rate, isLogged ? proxies.map(stage => proxy(stage, volume)) : []],
    [isLogged ? 'diffs' : schedule, archives.map(copy => archive(copy, volume))],
    ['replication', replicas.map(copy => archive(copy, volume))],
  ].filter(([, boxes]) => boxes.length > 0);
  const isPrompt = volume.protection === 'CONTINUOUS' && !isStale();
  return card(
    'hops',
    'The path of its data',
    isPrompt &&
      volume.ageSeconds != null &&
      el(
        'p',
        volume.ageSeconds === 0
          ? 'The primary archive is up to date'
          : `The primary archive is ${duration(volume.ageSeconds * SECOND)} behind`,
      ),
    el(
      'div.pipeline',
      stages.map(([label, boxes], index) => [
        index > 0 && el('p.arrow', label),
        el('div.stage', { class: index > 0 && boxes.length > 1 && 'fork' }, boxes),
      ]),
    ),
  );
}

function hop(server, role, condition, ...details) {
  const host = live.overview.servers.find(candidate => candidate.name === server)?.host;
  return el(
    'div.hop',
    { 'data-name': server },
    el('p', el('b', server), ' ', joined([role, host])),
    condition,
    details.filter(Boolean).map(detail => el('p', detail)),
  );
}

const silent = since =>
  state('unknown', since ? `No answer since ${minute(since, now())}` : 'No answer');

function storage(volume) {
  const { log, device } = volume;
  const out = volume.hops.storage;
  const unsent = out && (out.unsentBytes > 0 ? `${bytes(out.unsentBytes)} not sent` : 'all sent');
  const detail = log
    ? joined([`Log ${Math.round((100 * log.usedBytes) / log.capacityBytes)}% full`, unsent])
    : device.replace(/^\/vm:.*\/(.*)/, '$1 of the virtual machine');
  const details = joined([detail, ...usage(volume)]);
  return hop(volume.storage, 'storage', storageState(volume), details, out?.error);
}

function usage({ attachment, clients }) {
  return [
    attachment?.device && `${attachment.path}, ${attachment.users.join(', ') || 'not in use'}`,
    clients.length > 0 && `NBD: ${clients.join(', ')}`,
  ];
}

function storageState(volume) {
  if (volume.state === 'UNKNOWN') return silent();
  const found = live.overview.findings.find(
    ({ finding }) =>
      finding.volume === volume.name && finding.server === volume.storage && stateLabel(finding),
  );
  if (found) return state(TONES[found.level], stateLabel(found.finding));
  if (volume.capture?.status?.state === 'CAPTURING') return state('ok', 'Changes are captured');
  if (volume.kind === 'plain') return state('ok', 'Read at each backup');
  if (!volume.nbdUri) return state('warn', 'Not served');
  if (volume.hops.storage?.failingSince) return state('warn', 'Cannot send its log');
  if (volume.log?.protectedNow === false) return state('warn', 'Served, but not backed up');
  return state('ok', 'Served');
}

function standby({ storage: server, state: status, nbdUri }) {
  return hop(
    server,
    'standby',
    status === 'UNKNOWN' ? silent() : nbdUri ? state('ok', 'Served') : state('warn', 'Not served'),
  );
}

function proxy({ server, state: status, since, spool }, volume) {
  if (status !== 'UP') return hop(server, 'proxy', silent(since));
  const stuck = spool?.deliveries.find(delivery => delivery.failingSince || delivery.lagSeconds > LATE_SECONDS);
  const isInUse = volume.hops.storage?.proxy === server || spool?.diffs > 0;
  return hop(
    server,
    'proxy',
    stuck
      ? state('warn', `Waits for ${stuck.archive}`)
      : state('ok', isInUse ? 'Forwarding' : 'Ready'),
    spool?.diffs > 0
      ? `${count(spool.diffs, 'diff')} waiting · ${bytes(spool.bytes)}`
      : 'Nothing waits',
    stuck?.error,
  );
}

function archive(copy, volume) {
  const role = copy.server === volume.primary ? 'primary archive' : 'archive';
  const row = findRow(volume.name);
  if (row && isLost(row, copy.server))
    return hop(copy.server, role, state('bad', 'Its files are gone'));
  if (copy.state !== 'UP') return hop(copy.server, role, silent(copy.since));
  const hasFinding = live.overview.findings.some(
    ({ finding }) =>
      finding.volume === volume.name && (finding.server ?? volume.primary) === copy.server,
  );
  return hop(
    copy.server,
    role,
    copy.upToDateAt
      ? state(
          hasFinding || copy.chain?.missing ? 'warn' : 'ok',
          `Up to ${moment(copy.upToDateAt, now())}`,
        )
      : state('bad', 'No restore point'),
    joined([
      copy.storedBytes != null && `${bytes(copy.storedBytes)} stored`,
      copy.space?.sharedBytes > 0 && `shares ${bytes(copy.space.sharedBytes)}`,
      copy.unreadSince && `all read within ${duration(now() - millis(copy.unreadSince))}`,
      copy.behindDiffs > 0 && `${count(copy.behindDiffs, 'diff')} behind`,
    ]),
    copy.chain?.missing,
  );
}
