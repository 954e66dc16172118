// The table of VMs and volumes, worst first.

import { useState } from '/vendor/hooks.js';
import { useQuery } from './api.js';
import { el, joined } from './dom.js';
import { stateLabel } from './findings.js';
import { MINUTE, bytes, count } from './format.js';
import { isStale, live } from './live.js';
import {
  TONES,
  ago,
  card,
  command,
  commandLine,
  empty,
  filterField,
  sentence,
  state,
  table,
} from './parts.js';
import { link } from './route.js';

const PAGE_SIZE = 50;

const COLUMNS = [
  ['Name'],
  ['State'],
  ['Newest point', 'r'],
  ['Last 48 hours', 'w history', 'Blue: restorable. Hatched: a gap in the continuous backup'],
  ['Backup', 'w'],
  ['Copies', 'w', 'The archives that store the backups'],
  ['Proven', 'w r', 'The newest point that was compared with the live source'],
  ['Size', 'x r'],
];

/** The row with this id, or the one that has a volume or a VM of this name. */
export function findRow(name) {
  const rows = live.overview.rows;
  return (
    rows.find(row => row.id === name || row.volumes.includes(name)) ??
    rows.find(row => row.name === name)
  );
}

/** The findings about a row's volumes, its archives, and the server that its problem names. */
export function findingsOf(row) {
  return live.overview.findings.filter(({ finding }) =>
    finding.volume
      ? row.volumes.includes(finding.volume)
      : row.copies.includes(finding.server) || row.reason?.startsWith(`${finding.server} `),
  );
}

export function isLost(row, archive) {
  return findingsOf(row).some(
    ({ finding }) => finding.kind === 'archive-lost' && finding.server === archive,
  );
}

/** Whether it is certain that no archive has a point. */
export function hasNothing(row) {
  return (
    row.restorable === 'NO' ||
    (row.restorable === 'UNKNOWN' && row.copies.every(archive => isLost(row, archive)))
  );
}

/** The tone and the word for a row. */
export function stateOf(row) {
  if (row.restorable === 'NO') return ['bad', 'No restore point'];
  if (hasNothing(row)) return ['bad', 'No copy left'];
  if (row.restorable === 'UNKNOWN') return ['unknown', 'Archive unreachable'];
  if (row.level === 'OK') return ['ok', 'Restorable'];
  const all = findingsOf(row);
  const lost = row.copies.filter(archive => isLost(row, archive)).length;
  // The finding is critical, but this volume is still backed up and restorable.
  if (lost > 0 && all.length === lost && row.protection !== 'UNKNOWN') {
    return ['warn', `${count(row.copies.length - lost, 'copy', 'copies')} left`];
  }
  const found = all.filter(entry => stateLabel(entry.finding));
  const worst = found.find(entry => entry.level === row.level) ?? found[0];
  const otherwise = row.level === 'UNKNOWN' ? 'Unknown' : 'Needs attention';
  return [TONES[row.level], worst ? stateLabel(worst.finding) : otherwise];
}

export const rowLink = (row, page = 'volumes') =>
  el(
    'a.i',
    { class: row.kind === 'VM' ? 'vm' : 'vol', href: link(page, row.id) },
    el('span', row.name),
  );

/** Only the first rows are drawn, so that 500 volumes cost no more than a few. */
export function Rows({ first = PAGE_SIZE }) {
  const [filter, setFilter] = useState('');
  const [limit, setLimit] = useState(first);
  const history = useQuery('/history', { every: MINUTE }).data?.volumes ?? {};
  const all = live.overview.rows;
  const matching = all.filter(row => row.name.toLowerCase().includes(filter.trim().toLowerCase()));
  const left = matching.length - limit;
  return card(
    'rows',
    'VMs and volumes',
    all.length > 0 && filterField('Filter by name', filter, setFilter),
    matching.length > 0
      ? table(
          COLUMNS,
          matching.slice(0, limit).map(row => tableRow(row, history)),
        )
      : nothing(all),
    left > 0 &&
      el(
        'footer',
        el(
          'button#more-rows.quiet',
          { onClick: () => setLimit(limit + PAGE_SIZE) },
          `Show ${Math.min(left, PAGE_SIZE)} more`,
        ),
        `${limit} of ${matching.length}, worst first`,
      ),
  );
}

function nothing(all) {
  if (all.length > 0) return empty('No name contains this text.');
  if (live.overview.level === 'UNKNOWN') return empty('The list of volumes is not known now.');
  return el(
    'div.form.narrow',
    el('p', 'Add a virtual machine or a disk in a terminal. It appears here within seconds.'),
    command(commandLine('vm', 'add', 'NAME')),
    command(commandLine('volume', 'add', 'NAME', '--kind', 'plain', '--device', 'PATH')),
  );
}

function tableRow(row, history) {
  const [tone, status] = stateOf(row);
  const isShownByCopies = row.copies.some(archive => isLost(row, archive));
  const reason = tone !== 'ok' && !isShownByCopies && !isStale() && row.reason && sentence(row.reason);
  return {
    key: row.id,
    'data-name': row.name,
    cells: [
      rowLink(row),
      [state(tone, status), reason && el('p.reason', { title: reason }, reason)],
      row.upTo ? ago(row.upTo, '') : hasNothing(row) ? 'none' : 'unknown',
      strip(row.restorable === 'YES' && history[row.volumes[0]]),
      row.backup,
      joined(row.copies.map(archive => copy(row, archive))),
      row.proven ? ago(row.proven) : 'never',
      bytes(row.sizeBytes),
    ],
  };
}

function copy(row, archive) {
  if (row.level === 'OK') return archive;
  if (isLost(row, archive)) return [el('s', archive), ' lost'];
  const server = live.overview.servers.find(candidate => candidate.name === archive);
  return server && server.state !== 'UP' ? `${archive} unreachable` : archive;
}

/** Draws one character of GET /history in each 2.5 pixels. */
function strip(history) {
  if (!history) return el('i.strip.none', { role: 'img', 'aria-label': 'Not known' });
  const runs = pattern => [...history.matchAll(pattern)];
  const path = (pattern, inset) =>
    runs(pattern)
      .map(run => `M${run.index} 0h${run[0].length - inset}v10H${run.index}z`)
      .join('');
  const gaps = runs(/x+/g).length;
  const kind = history.includes('=')
    ? 'Continuous'
    : history.includes('|')
      ? 'Points'
      : 'No points';
  return el(
    'svg.strip',
    {
      viewBox: `0 0 ${history.length} 10`,
      preserveAspectRatio: 'none',
      role: 'img',
      'aria-label': gaps ? `${kind}, ${count(gaps, 'gap')}` : kind,
    },
    el('path.points', { d: path(/=+/g, 0) + path(/\|/g, 0.2) }),
    el('path.missed', {
      d: runs(/x/g)
        .map(run => `M${run.index - 0.5} 10l2 -10`)
        .join(''),
    }),
  );
}
