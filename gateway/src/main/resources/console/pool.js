// The disks of an archive's pool, and the progress of its repair.

import { el } from './dom.js';
import { SECOND, bytes, count, duration } from './format.js';
import { isStale } from './live.js';
import { card, sentence, state, table } from './parts.js';

const POOL_STATES = {
  HEALTHY: ['ok', 'Healthy'],
  DEGRADED: ['warn', 'Degraded'],
  RESTORE_ONLY: ['bad', 'Backups wait'],
  UNAVAILABLE: ['bad', 'Unavailable'],
};

const DISK_STATES = {
  HEALTHY: ['ok', 'Healthy'],
  SUSPECT: ['warn', 'Suspect'],
  REBUILDING: ['warn', 'Rebuilding'],
  DRAINING: ['warn', 'Draining'],
  MISSING: ['bad', 'Missing'],
  FAILED: ['bad', 'Given up'],
  INITIALIZED: ['warn', 'Not added yet'],
};

export function poolCard({ name, pool }) {
  const { scheme, tolerance } = pool;
  const margin =
    tolerance > 0 ? `${count(tolerance, 'more disk')} may fail` : 'no more disks may fail';
  const isKnown = !isStale() && pool.state !== 'UNAVAILABLE' && tolerance >= 0;
  return card(
    `pool-${name}`,
    `Pool of ${name}, ${scheme.data}+${scheme.parity}`,
    el('p', state(...POOL_STATES[pool.state]), isKnown && ` · ${margin}`),
    table(
      [['Disk'], ['State'], ['Used', 'r'], ['Shards', 'w r'], ['Errors', 'w r']],
      pool.disks.map((disk) => diskRow(disk, pool)),
    ),
    !isStale() && pool.repair.queuedFiles > 0 && progress(name, pool.repair),
  );
}

function diskRow(disk, pool) {
  return {
    key: disk.path,
    'data-name': disk.path,
    cells: [
      el('code', disk.path),
      [
        state(...DISK_STATES[disk.state]),
        disk.detail && el('p.reason', { title: disk.detail }, sentence(disk.detail)),
      ],
      disk.totalBytes > 0 ? `${bytes(disk.usedBytes)} of ${bytes(disk.totalBytes)}` : '–',
      pool.state === 'UNAVAILABLE' ? '–' : disk.shards.toLocaleString('en'),
      disk.errors.toLocaleString('en'),
    ],
  };
}

function progress(archive, { queuedFiles, queuedBytes, doneBytes, secondsLeft }) {
  const left = secondsLeft ? ` · about ${duration(secondsLeft * SECOND)} left` : '';
  return el(
    'ul.rows',
    el(
      'li',
      el(
        'p',
        el('b', 'Repair'),
        el('span', `${count(queuedFiles, 'file')} (${bytes(queuedBytes)}) to go${left}`),
      ),
      el('progress', {
        max: doneBytes + queuedBytes,
        value: doneBytes,
        'aria-label': `Repair of the pool of ${archive}`,
      }),
    ),
  );
}
