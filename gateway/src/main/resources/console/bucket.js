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
  const volumes = new Set(bucket.volumes.filter(one => one.points > 0).map(one => one.volume));
  const [why] = bucket.errors;
  return {
    key: bucket.name,
    'data-name': bucket.name,
    cells: [
      [el('b', bucket.name), el('p.why', { title: bucket.address }, bucket.address)],
      [bucketState(bucket), why && el('p.why', { title: why }, sentence(why))],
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
  if (live.overview.findings.some(one => one.finding.server === bucket.name)) {
    return state('warn', 'Needs attention');
  }
  return bucket.checked ? state('ok', 'Healthy') : state('unknown', 'Not checked yet');
}

/** A line for each bucket that has points of the volume. */
export function inBuckets(volume) {
  return live.overview.buckets.flatMap(bucket =>
    bucket.volumes
      .filter(one => one.volume === volume && one.newest)
      .map(one =>
        el(
          'p.note',
          { 'data-bucket': bucket.name },
          joined([
            `Bucket ${bucket.name} has ${count(one.points, 'point')}`,
            `the newest is from ${minute(one.newest, now())}`,
            one.lockedUntil ? `locked until ${date(millis(one.lockedUntil))}` : 'not locked',
          ]),
        ),
      ),
  );
}
