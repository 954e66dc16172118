// The files in a restore point, their earlier versions, and downloads.

import { h } from '/vendor/preact.js';
import { useEffect, useRef, useState } from '/vendor/hooks.js';
import { may, now, session, useQuery, volumePath } from './api.js';
import { el, joined } from './dom.js';
import { download, downloadError } from './download.js';
import { SECOND, bytes, clock, count, date, full, minute, zone } from './format.js';
import { live } from './live.js';
import { momentField, useChosenPoint } from './moment.js';
import {
  ago,
  card,
  command,
  commandLine,
  empty,
  failure,
  filterField,
  loading,
  missingRight,
  table,
} from './parts.js';
import { change, link } from './route.js';
import { findRow, rowLink } from './rows.js';
import { diskChoice, noSuchVolume } from './volume.js';

const PAGE_SIZE = 100;
const VERSIONS_TIMEOUT = 600 * SECOND;
const ICONS = { directory: 'dir', file: 'file', link: 'link', other: 'file' };

const join = (directory, name) => `${directory.replace(/\/$/, '')}/${name}`;
const modified = time => (time ? `${date(time)}, ${clock(time).slice(0, 5)} ${zone(time)}` : '');

/** The name is such as 2, vg/root or 2:@home. */
function partitionName(name) {
  if (name.includes(':')) return `Subvolume ${name}`;
  if (name.includes('/')) return `Logical volume ${name}`;
  return name === '0' ? 'Whole disk' : `Partition ${name}`;
}

/** Whether the archive starts a virtual machine for each point that it reads. */
const isSlow = ({ place, partitions }) =>
  partitions.some(
    partition =>
      partition.name === place.partition && (partition.name.includes('/') || /^(xfs|btrfs)$/.test(partition.type)),
  );

/** A filter field, and the part of the items that is drawn. */
function useFiltered(items, label) {
  const [filter, setFilter] = useState('');
  const [limit, setLimit] = useState(PAGE_SIZE);
  const matching = items.filter(item => item.name.toLowerCase().includes(filter.toLowerCase()));
  return {
    field: filterField(label, filter, setFilter),
    shown: matching.slice(0, limit),
    more:
      matching.length > limit &&
      el(
        'button.quiet',
        { onClick: () => setLimit(limit + PAGE_SIZE) },
        `Show more (${matching.length - limit} left)`,
      ),
  };
}

export function ChooseVolume() {
  const rows = live.overview.rows
    .filter(row => row.restorable === 'YES')
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const { field, shown, more } = useFiltered(rows, 'Filter by name');
  return [
    el(
      'div.title',
      el(
        'div',
        el('h1', 'Get a file back'),
        el('p', 'Choose the VM or volume that had it. Then you can go back in time.'),
      ),
    ),
    missingRight('files'),
    card(
      'sources',
      'VMs and volumes',
      field,
      shown.length === 0
        ? empty('There is no restore point to read.')
        : table(
            [['Name'], ['Newest point', 'r'], ['Size', 'r']],
            shown.map(row => ({
              key: row.id,
              'data-name': row.name,
              cells: [rowLink(row, 'files'), row.upTo && ago(row.upTo), bytes(row.sizeBytes)],
            })),
          ),
      more && el('footer', more),
    ),
  ];
}

export function Files({ name, parameters }) {
  const row = findRow(name);
  if (!row) return noSuchVolume(name);
  const volume = row.volumes.includes(name) ? name : row.volumes[0];
  return h(PointFiles, { key: volume, row, volume, parameters });
}

function PointFiles({ row, volume, parameters }) {
  const chosen = useChosenPoint(volume, parameters, 0);
  const { point, found } = chosen;
  const { path = '/', partition, file } = parameters;
  const place = point && { gid: point.gid, archive: found.archive, partition };
  const listing = useQuery(
    place && may('files') ? volumePath(volume, '/files', { ...place, path }) : null,
  );
  const data = listing.isCurrent ? listing.data : undefined;
  const here = {
    volume,
    path,
    place: { ...place, partition: data?.partition ?? partition },
    partitions: listing.data?.partitions ?? [],
    // Links name the point, so that browsing stays in it while newer points arrive.
    to: changed =>
      link('files', volume, {
        ...parameters,
        ...(chosen.isNewest && { gid: point?.gid }),
        file: '',
        ...changed,
      }),
  };
  return [
    el(
      'div.title',
      el(
        'div',
        el('h1', `Files of ${row.name}`),
        point &&
          el(
            'p#chosen-point',
            { 'data-gid': point.gid },
            `As they were on ${full(point.time)} · point ${point.gid} at ${found.archive} · `,
            el('a', { href: link('volumes', volume, { gid: point.gid }) }, 'timeline'),
          ),
      ),
      el(
        'div.actions.bottom',
        diskChoice(row, volume, 'files', { at: chosen.isNewest ? '' : point?.time }),
        momentField(chosen),
      ),
    ),
    downloadError(),
    chosen.error ? el('div.card', failure(chosen.error)) : !point && loading(),
    missingRight('files'),
    point &&
      may('files') &&
      el(
        'div.split.files',
        { class: file && 'chosen' },
        h(Directory, { key: path, here, listing, data, file }),
        file
          ? h(File, { key: join(path, file), here, data, name: file })
          : card(
              'file',
              'Download',
              null,
              el(
                'div.form',
                el('p.note', 'Choose a file to download it, or to see its earlier versions.'),
                data?.partition != null && terminal(here, data.path),
              ),
            ),
      ),
  ];
}

function Directory({ here, listing, data, file }) {
  const { field, shown, more } = useFiltered(data?.entries ?? [], 'Filter this folder');
  const { partitions } = here;
  const isOpen = data?.partition != null;
  const section = useRef();
  useEffect(() => {
    // The link that led here is gone, and with it the keyboard's position.
    if (document.activeElement === document.body) section.current.focus({ preventScroll: true });
  }, []);
  const end = minute(session.claims.until.files, now());
  return el(
    'section#entries.card',
    {
      ref: section,
      tabIndex: -1,
      'aria-label': `Folder ${here.path}`,
      'aria-busy': !listing.isCurrent,
    },
    el(
      'header',
      pathLinks(here, partitions),
      isOpen &&
        el(
          'div.actions',
          data.entries.length > 20 && field,
          el(
            'button#download-folder',
            { onClick: () => download(here.volume, { ...here.place, path: here.path }) },
            'Download folder',
          ),
        ),
    ),
    listing.error
      ? failure(listing.error)
      : !data
        ? loading('Reading the file system… With LVM, XFS or Btrfs, this can take a minute.')
        : !isOpen
          ? partitionTable(here, partitions)
          : shown.length === 0
            ? empty('Nothing here.')
            : table(
                [['Name'], ['Size', 'r'], ['Modified', 'w r']],
                shown.map(entry => entryRow(here, entry, file)),
              ),
    el(
      'footer',
      isOpen &&
        el(
          'span',
          data.more
            ? `The first ${data.entries.length} entries; a download has all`
            : count(data.entries.length, 'entry', 'entries'),
        ),
      more,
      el('span.i.lock', `You may read files until ${end}. Downloads are logged.`),
    ),
  );
}

function pathLinks(here, partitions) {
  const chosen = here.place.partition;
  const folders = here.path.split('/').filter(Boolean);
  const roots =
    partitions.length < 2
      ? [['Top', { path: '' }]]
      : [
          ['Partitions', { path: '', partition: '' }],
          chosen != null && [partitionName(chosen), { path: '' }],
        ].filter(Boolean);
  const all = [
    ...roots,
    ...folders.map((name, i) => [name, { path: '/' + folders.slice(0, i + 1).join('/') }]),
  ];
  const links = all.map(([name, to], i) =>
    i === all.length - 1 ? el('b', name) : el('a', { href: here.to(to) }, name),
  );
  return el(
    'nav.path',
    { 'aria-label': 'Path' },
    links.map((link, i) => [i > 0 && el('span', '/'), link]),
  );
}

function partitionTable(here, partitions) {
  return table(
    [['Partition'], ['File system'], ['Size', 'r']],
    partitions.map(partition => ({
      key: partition.name,
      cells: [
        el(
          'a.i.vol',
          { href: here.to({ partition: partition.name, path: '' }) },
          joined([partitionName(partition.name), partition.label]),
        ),
        partition.type ?? 'unknown',
        bytes(partition.sizeBytes),
      ],
    })),
  );
}

function entryRow(here, entry, file) {
  // Naming the only partition would change the request, and so read the folder again.
  const partition = here.partitions.length > 1 ? here.place.partition : undefined;
  const href = here.to(
    entry.kind === 'directory'
      ? { partition, path: join(here.path, entry.name) }
      : { partition, file: entry.name },
  );
  return {
    key: entry.name,
    'data-kind': entry.kind,
    'aria-current': entry.name === file,
    cells: [
      el(
        'a.i',
        { class: ICONS[entry.kind], href },
        el(
          'span',
          el('bdi', entry.name),
          entry.target && el('small', ' link to ', el('bdi', entry.target)),
        ),
      ),
      entry.kind === 'file' ? bytes(entry.sizeBytes) : '',
      modified(entry.modified),
    ],
  };
}

function File({ here, data, name }) {
  const path = join(here.path, name);
  const entry = data?.entries.find(candidate => candidate.name === name);
  const panel = useRef();
  // On a narrow screen the panel is above the list, which may have been scrolled.
  useEffect(() => panel.current.scrollIntoView({ block: 'nearest' }), []);
  return card(
    'file',
    el('bdi', { ref: panel }, name),
    entry?.kind === 'file' && el('p', bytes(entry.sizeBytes)),
    el(
      'div.form',
      entry?.kind === 'file' || !data
        ? el(
            'button#download.main',
            { disabled: !data, onClick: () => download(here.volume, { ...here.place, path }) },
            'Download',
          )
        : el(
            'p.note',
            entry
              ? 'Only regular files and folders can be downloaded.'
              : 'This point does not have the file.',
          ),
      data && el('h3', 'This file in earlier points'),
      data && h(Versions, { key: here.place.gid, here, path, entry }),
      entry && terminal(here, join(data.path, entry.name)),
    ),
  );
}

/** Consecutive points in which the file has the same size and time are shown as one version. */
function Versions({ here, path, entry }) {
  const [loaded, setLoaded] = useState([]);
  const [isWanted, setWanted] = useState(!isSlow(here));
  const gid = loaded.at(-1)?.gid ?? here.place.gid;
  const { data, error, isCurrent } = useQuery(
    isWanted ? volumePath(here.volume, '/versions', { ...here.place, gid, path }) : null,
    { within: VERSIONS_TIMEOUT },
  );
  if (!isWanted)
    return [
      el('p.note', 'Reading earlier points of this file system can take a few minutes.'),
      el('button#show-versions', { onClick: () => setWanted(true) }, 'Read earlier points'),
    ];
  const page = isCurrent && data ? data.filter(version => version.gid < gid) : [];
  const versions = [];
  for (const version of [{ gid: here.place.gid, entry }, ...loaded, ...page]) {
    const text =
      version.problem ??
      (version.entry
        ? joined([
            bytes(version.entry.sizeBytes),
            version.entry.modified && `modified ${modified(version.entry.modified)}`,
          ]).join('')
        : 'Not there');
    const identity = JSON.stringify([text, version.entry?.sizeBytes, version.entry?.modified]);
    if (versions.at(-1)?.identity === identity) versions.at(-1).since = version.time;
    else versions.push({ ...version, text, identity });
  }
  return [
    el(
      'ol#versions.versions',
      versions.map((version, index) =>
        el(
          'li',
          { 'aria-current': index === 0 },
          index === 0
            ? el('b', 'This point')
            : el(
                'button.quiet',
                { onClick: () => change({ gid: version.gid, at: '' }) },
                full(version.time),
              ),
          version.text,
          version.since && el('p', `The same at ${full(version.since)}`),
        ),
      ),
    ),
    error
      ? failure(error)
      : !isCurrent
        ? el('p.note', { role: 'status' }, 'Reading earlier points…')
        : page.length > 0
          ? el(
              'button#further-back',
              { onClick: () => setLoaded([...loaded, ...page]) },
              'Look further back',
            )
          : el('p.note', 'There are no earlier points.'),
  ];
}

/** The path must come from the gateway's answer: anybody can make a link with any text in it. */
function terminal({ volume, place, partitions }, path) {
  const isNamed = partitions.length > 1 && partitions.some(partition => partition.name === place.partition);
  return [
    el('h3', 'The same in a terminal'),
    command(
      commandLine(
        'file',
        'get',
        volume,
        path,
        '--gid',
        place.gid,
        isNamed && ['--partition', place.partition],
        '--to',
        '.',
      ),
    ),
  ];
}
