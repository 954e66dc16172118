// How much space each volume takes, and when each archive will be full.

import { h } from '/vendor/preact.js';
import { useState } from '/vendor/hooks.js';
import { useQuery } from './api.js';
import { el } from './dom.js';
import { SECOND, bytes, duration } from './format.js';
import { isStale, live } from './live.js';
import { card, diskUse, empty, failure, loading, state, table } from './parts.js';
import { link } from './route.js';

const POLL_INTERVAL = 30 * SECOND;
const PAGE_SIZE = 15;

export function Space() {
  const { data: volumes, error } = useQuery('/volumes', { every: POLL_INTERVAL });
  const title = el('div.title', el('div', el('h1', 'Space'), el('p', 'The largest backups first')));
  if (!volumes) return [title, error ? el('div.card', failure(error)) : loading()];
  const copies = volumes.flatMap(volume =>
    [...volume.hops.archives, ...volume.hops.replicas].map(copy => ({ ...copy, volume })),
  );
  if (copies.length === 0) return [title, el('div.card', empty('There are no volumes.'))];
  const byArchive = Map.groupBy(copies, copy => copy.server);
  return [
    title,
    [...byArchive.keys()]
      .sort()
      .map(name => h(Archive, { key: name, name, copies: byArchive.get(name) })),
  ];
}

function Archive({ name, copies }) {
  const [limit, setLimit] = useState(PAGE_SIZE);
  // A token for only some volumes sees no servers.
  const server = live.overview.servers.find(candidate => candidate.name === name);
  const largest = copies.toSorted((a, b) => (b.storedBytes ?? -1) - (a.storedBytes ?? -1));
  return card(
    `space-${name}`,
    `Archive ${name}`,
    server && el('p.forecast', forecast(server.disk)),
    server && el('ul.rows', diskUse(server, `on ${server.host}`)),
    table(
      [
        ['Volume'],
        ['Size', 'w r'],
        ['Shared', 'w r', 'Data that other volumes use too'],
        ['Stored', 'r', 'All restore points. Shared data is divided among its volumes'],
      ],
      largest.slice(0, limit).map(copyRow),
    ),
    copies.length > limit &&
      el('footer', el('button.quiet', { onClick: () => setLimit(Infinity) }, 'Show all')),
  );
}

function forecast(disk) {
  if (!disk || isStale()) return state('unknown', 'No forecast');
  return disk.secondsToFull == null
    ? 'No forecast: no growth has been measured lately'
    : `Full in ${duration(disk.secondsToFull * SECOND)} at the recent rate`;
}

function copyRow({ volume, storedBytes, space }) {
  return {
    key: volume.name,
    'data-name': volume.name,
    cells: [
      el('a', { href: link('volumes', volume.name) }, volume.name),
      bytes(volume.sizeBytes),
      space?.sharedBytes > 0 ? bytes(space.sharedBytes) : '–',
      storedBytes == null ? state('unknown', 'Unknown') : bytes(storedBytes),
    ],
  };
}
