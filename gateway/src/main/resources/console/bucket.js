// The copies in S3 buckets and directories.

import { now } from './api.js';
import { el, joined } from './dom.js';
import { SECOND, bytes, count, date, duration, millis, minute } from './format.js';
import { isStale, live } from './live.js';
import { ago, card, sentence, state, table } from './parts.js';

/** One row for each bucket of the group; nothing if it has none. */
export function bucketsCard() {
  const { buckets } = live.overview;
  return (
    buckets.length > 0 &&
    card(
      'buckets',
      'Buckets',
      el('p', 'Encrypted copies outside the group'),
      table(
        [['Bucket'], ['State'], ['Locks', 'w'], ['Volumes', 'w r'], ['Stored', 'r'], ['Checked', 'w r']],
        buckets.map(bucketRow),
      ),
    )
  );
}

function bucketRow(bucket) {
  const volumes = new Set(bucket.volumes.filter(copy => copy.points > 0).map(copy => copy.volume));
  const [reason] = bucket.errors;
  return {
    key: bucket.name,
    'data-name': bucket.name,
    cells: [
      [el('b', bucket.name), el('p.reason', { title: bucket.address }, bucket.address)],
      [bucketState(bucket), reason && el('p.reason', { title: reason }, sentence(reason))],
      bucket.lockSeconds > 0 ? duration(bucket.lockSeconds * SECOND) : 'none',
      volumes.size.toLocaleString('en'),
      bytes(bucket.neededBytes + bucket.expiredBytes + (bucket.unknownBytes ?? 0)),
      bucket.checked ? ago(bucket.checked) : '–',
    ],
  };
}

function bucketState(bucket) {
  if (isStale()) return state('unknown', 'Unknown');
  if (bucket.errors.length > 0) return state('bad', 'Failing');
  if (!bucket.writable) return state('warn', 'Read-only');
  if (live.overview.findings.some(entry => entry.finding.server === bucket.name)) {
    return state('warn', 'Needs attention');
  }
  return bucket.checked ? state('ok', 'Healthy') : state('unknown', 'Not checked yet');
}

/** A line for each bucket that has points of the volume. */
export function inBuckets(volume) {
  return live.overview.buckets.flatMap(bucket =>
    bucket.volumes
      .filter(copy => copy.volume === volume && copy.newest)
      .map(copy =>
        el(
          'p.note',
          { 'data-bucket': bucket.name },
          joined([
            `Bucket ${bucket.name} has ${count(copy.points, 'point')}`,
            `the newest is from ${minute(copy.newest, now())}`,
            copy.lockedUntil ? `locked until ${date(millis(copy.lockedUntil))}` : 'not locked',
          ]),
        ),
      ),
  );
}
