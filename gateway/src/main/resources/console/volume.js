// The page of a volume, or of a virtual machine with one of its disks.

import { h } from '/vendor/preact.js';
import { useActions } from './actions.js';
import { may, now, useQuery, volumePath } from './api.js';
import { inBuckets } from './bucket.js';
import { el, joined } from './dom.js';
import { downloadError } from './download.js';
import { firstFindings } from './findings.js';
import { SECOND, bytes, count, duration, millis, names } from './format.js';
import { hops } from './hops.js';
import { useChosenPoint } from './moment.js';
import { failure, hero, loading, state } from './parts.js';
import { Restore } from './restore.js';
import { link } from './route.js';
import { findRow, findingsOf, stateOf } from './rows.js';
import { Timeline } from './timeline.js';

const FINDINGS_MAX = 2;

export function Volume({ name, parameters }) {
  const row = findRow(name);
  if (!row) return noSuchVolume(name);
  const volume = row.volumes.includes(name) ? name : row.volumes[0];
  return h(OneVolume, { key: volume, row, name: volume, parameters });
}

export const noSuchVolume = name =>
  hero(
    'unknown',
    `${name} is not known`,
    'There is no such volume, your token does not cover it, or the catalog does not answer.',
  );

function OneVolume({ row, name, parameters }) {
  const { data: volume, error } = useQuery(volumePath(name), { every: 5 * SECOND });
  const chosen = useChosenPoint(name, parameters);
  const actions = useActions(name);
  const gid = chosen.isNewest ? undefined : chosen.point?.gid;
  const [tone, status] = stateOf(row);
  const reach = row.upTo && `up to ${duration(now() - millis(row.upTo))} ago`;
  return [
    el(
      'div.title',
      el(
        'div',
        el(
          'h1',
          row.name,
          ' ',
          state(tone, tone === 'ok' && reach ? `${status} ${reach}` : status, 'pill'),
        ),
        el(
          'p',
          summary(row, volume),
          ' · ',
          el('a', { href: link('runs', '', { volume: name }) }, 'runs'),
        ),
      ),
      el(
        'div.actions',
        diskChoice(row, name, 'volumes', {}),
        actions.button(
          '#verify',
          gid === undefined ? 'Verify' : 'Verify this point',
          'verify',
          gid,
        ),
        actions.button('#rehearse', 'Rehearse a restore', 'rehearsal'),
        row.backup === 'continuous' && row.kind !== 'VM'
          ? actions.button('#snapshot', 'Take snapshot', 'snapshot')
          : row.backup !== 'retired' && actions.button('#backup', 'Back up now', 'backup'),
      ),
    ),
    !may('run') &&
      el(
        'p#run-note.note',
        "Your token does not allow you to start runs. 'backstay console' prints a link that does.",
      ),
    downloadError(),
    actions.outcome && el('div#action.card', actions.outcome),
    firstFindings(findingsOf(row), FINDINGS_MAX),
    error
      ? el('div.card', failure(error))
      : !volume
        ? loading()
        : [
            el('div.split', h(Timeline, { volume, chosen }), h(Restore, { row, volume, chosen })),
            hops(volume),
            inBuckets(name),
          ],
  ];
}

/** Switches between the disks of a VM. Its definition is its last volume. */
export function diskChoice(row, volume, page, parameters) {
  const disks = row.volumes.filter(name => name === volume || !name.endsWith('-definition'));
  return (
    disks.length > 1 &&
    el(
      'select#disk',
      {
        'aria-label': 'Disk',
        value: volume,
        onChange: event => location.assign(link(page, event.target.value, parameters)),
      },
      disks.map(name => el('option', { value: name }, name)),
    )
  );
}

function summary(row, volume) {
  const disks = row.volumes.filter(name => !name.endsWith('-definition')).length;
  const primary = volume?.hops.archives.find(copy => copy.server === volume.primary);
  return joined([
    row.kind === 'VM'
      ? `Virtual machine with ${count(disks, 'disk')}`
      : volume?.kind === 'logged' || row.backup === 'continuous'
        ? 'Logged volume'
        : 'Plain volume',
    bytes(row.sizeBytes),
    { continuous: 'backed up continuously', manual: 'backed up by hand', retired: 'retired', unknown: '' }[
      row.backup
    ] ?? `backed up ${row.backup}`,
    count(row.copies.length, 'copy', 'copies'),
    primary?.retention && retention(primary.retention.policy),
  ]);
}

/** From the options of 'retention set' to "keeps points: all for 2d, 14 daily and 12 monthly". */
function retention(options) {
  if (!options) return 'keeps all points';
  const describeRule = (kind, amount) =>
    ({ last: `the last ${amount}`, within: `all for ${amount}` })[kind] ?? `${amount} ${kind}`;
  const rules = [...options.matchAll(/--keep-(\w+) (\S+)/g)].map(([, kind, amount]) =>
    describeRule(kind, amount),
  );
  return `keeps points: ${names(rules, rules.length)}`;
}
