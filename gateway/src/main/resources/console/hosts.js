// Hosts with their places, catalog nodes, servers, certificates and disks.

import { now } from './api.js';
import { bucketsCard } from './bucket.js';
import { el, joined } from './dom.js';
import { firstFindings } from './findings.js';
import { capital, count, minute, names } from './format.js';
import { isStale, live } from './live.js';
import { TONES, ago, card, diskUse, hero, sentence, state, table } from './parts.js';
import { poolCard } from './pool.js';

/** As in StatusReport: with fewer days left, the renewal must have failed. */
const CERTIFICATE_DAYS_MIN = 90;
const FINDINGS_MAX = 3;

/** The tone and the word for each CatalogStatus.State. */
const NODE_STATES = {
  healthy: ['ok', 'Healthy'],
  electing: ['bad', 'No leader'],
  empty: ['warn', 'Waiting for a snapshot'],
  damaged: ['bad', 'Damaged'],
  down: ['bad', 'No answer'],
};

const roleOf = server => server.role.toLowerCase();
const isUnreachable = server => server.state !== 'UP';

export function Hosts() {
  const { servers, findings, catalog, temporal } = live.overview;
  if (servers.length === 0) {
    return hero(
      'unknown',
      'Hosts are not shown',
      'Your token covers only some volumes. Hosts need a token for all of them.',
    );
  }
  const hosts = [...Map.groupBy(servers, server => server.host)];
  const ofServers = findings.filter(entry => !entry.finding.volume);
  const withData = servers.filter(server =>
    ['archive', 'storage', 'proxy'].includes(roleOf(server)),
  );
  return [
    verdict(hosts, servers, ofServers, catalog),
    firstFindings(ofServers, FINDINGS_MAX),
    catalog && catalogCard(catalog),
    servers.filter(server => server.pool).map(poolCard),
    bucketsCard(),
    card(
      'hosts',
      'Hosts',
      el(
        'p',
        temporal === 'UP'
          ? state('ok', 'Temporal answers')
          : state('bad', 'Temporal does not answer'),
      ),
      table([['Host'], ['State'], ['Place', 'w'], ['Servers']], hosts.map(hostRow)),
    ),
    card(
      'servers',
      'Servers',
      null,
      table(
        [
          ['Server'],
          ['Role'],
          ['State'],
          ['Host', 'w'],
          ['Address', 'x'],
          ['Version', 'x'],
          ['Running for', 'w r'],
          ['Certificate', 'w r'],
        ],
        servers.map(serverRow),
      ),
    ),
    card(
      'disks',
      'Disks',
      el('p', 'Servers on one file system show the same numbers'),
      el(
        'ul.rows',
        withData.map(server => diskUse(server, `${roleOf(server)} on ${server.host}`)),
      ),
    ),
  ];
}

export const noLeader = text =>
  hero(
    'bad',
    'The catalog has no leader',
    'Nothing can be changed, and no backup run starts. Continuous backup and restores still work. ',
    text,
  );

function verdict(hosts, servers, findings, catalog) {
  const size = `${count(servers.length, 'server')} on ${count(hosts.length, 'host')}.`;
  const unreachable = servers.filter(isUnreachable).map(server => server.name);
  const isCritical = findings.some(entry => entry.level === 'CRITICAL');
  const tone = TONES[isCritical ? 'CRITICAL' : 'WARNING'];
  if (isStale()) return hero('unknown', 'The state of the servers is unknown', size);
  if (catalog && !catalog.leader) return noLeader(size);
  if (unreachable.length > 0) {
    return hero(tone, `${names(unreachable)} ${unreachable.length === 1 ? 'does' : 'do'} not answer`, size);
  }
  if (findings.length > 0) return hero(tone, 'All servers answer, but something is wrong', size);
  return hero('ok', 'All servers answer', size);
}

function catalogCard({ leader, term, activeHost, externalTemporal, nodes }) {
  const duty = externalTemporal ? 'sends notifications' : 'runs Temporal';
  return card(
    'catalog',
    'Catalog',
    el(
      'p',
      joined([
        leader ? state('ok', `${leader} leads`) : state('bad', 'No leader'),
        term > 0 && `term ${term}`,
        `${activeHost} is active and ${duty}`,
      ]),
    ),
    table([['Node'], ['Host', 'w'], ['Role'], ['State'], ['Lag', 'r']], nodes.map(nodeRow)),
  );
}

function nodeRow({ name, host, role, state: condition, behind, since, error }) {
  const [tone, status] = NODE_STATES[condition];
  const lasting = since ? ` since ${minute(since, now())}` : '';
  return {
    key: name,
    'data-node': name,
    cells: [
      el('b', name),
      host,
      isStale() ? '–' : capital(role),
      [
        state(tone, condition === 'down' ? status + lasting : status),
        error && el('p.reason', { title: error }, sentence(error)),
      ],
      behind == null || isStale() ? '–' : count(behind, 'entry', 'entries') + lasting,
    ],
  };
}

function hostRow([host, servers]) {
  const unreachable = servers.filter(isUnreachable).length;
  const labels = servers.flatMap(server => Object.entries(server.labels).map(label => label.join(' ')));
  return {
    key: host,
    'data-name': host,
    cells: [
      el('b.i.host', host),
      unreachable === 0
        ? state('ok', 'Up')
        : unreachable < servers.length
          ? state('warn', `${count(unreachable, 'server')} unreachable`)
          : state('bad', 'No answer'),
      labels.length > 0 ? joined([...new Set(labels)]) : 'no labels',
      el(
        'span.servers',
        servers.map(server => el('kbd', server.name)),
      ),
    ],
  };
}

function serverRow(server) {
  const days = server.certificateDaysLeft;
  const reason = server.error ?? server.crashes?.detail;
  return {
    key: server.name,
    'data-name': server.name,
    cells: [
      el('b', server.name),
      capital(roleOf(server)) + (server.encryption ? ', encrypted' : ''),
      [serverState(server), reason && el('p.reason', { title: reason }, sentence(reason))],
      server.host,
      el('code', server.address),
      server.software?.replace(/^backstay /, '') ?? '–',
      server.started && !isUnreachable(server) ? ago(server.started, '') : '–',
      days == null
        ? '–'
        : days < CERTIFICATE_DAYS_MIN
          ? state('warn', count(days, 'day'))
          : count(days, 'day'),
    ],
  };
}

function serverState({ state: status, since, crashes }) {
  if (status === 'DOWN') return state('bad', 'Down');
  if (status !== 'UP') {
    return state('unknown', since ? `No answer since ${minute(since, now())}` : 'No answer');
  }
  return crashes
    ? state('warn', `Up, after ${count(crashes.count, 'crash', 'crashes')}`)
    : state('ok', 'Up');
}
