// Findings: the evidence, the loss, and the command with the host to type it on.

import { h } from '/vendor/preact.js';
import { useState } from '/vendor/hooks.js';
import { may, now, send, volumePath } from './api.js';
import { el } from './dom.js';
import { capital, count, duration, millis, minute, names } from './format.js';
import { isStale, live } from './live.js';
import { TONES, command, propertyList, failure, hero, localised, sentence } from './parts.js';
import { link } from './route.js';

const PAGE_SIZE = 20;
const OTHERWISE_MAX = 5;

/**
 * For each kind of finding: its heading, and the state of a volume that has it. V is the volume,
 * S the server, and X whichever of them the finding has. See docs/reference/findings.md.
 */
const KINDS = {
  'archive-damaged': ['The backup of V at S is damaged', 'Damaged'],
  'archive-indexing': ['Archive S is still reading its index', 'Indexing'],
  'archive-lost': ['The files of archive S are gone', 'Copy lost'],
  'archive-outdated': ['Archive S is missing changes of V', 'Copy behind'],
  'archive-unreachable': ['Archive S does not answer', 'Archive unreachable'],
  'backup-incomplete': ['V has no complete backup yet', 'Incomplete'],
  'bucket-damaged': ['Some points of V in bucket S are damaged', 'Bucket damaged'],
  'bucket-failing': ['Bucket S cannot be used'],
  'bucket-lifecycle-unsafe': ['Bucket S expires or freezes its objects'],
  'bucket-read-only': ['Nothing is uploaded to bucket S'],
  'bucket-tampered': ['Somebody has tampered with bucket S'],
  'catalog-lost': ['The files of the catalog are gone'],
  'catalog-outdated': ['The catalog was rolled back'],
  'catalog-unreachable': ['The catalog does not answer'],
  'certificate-expired': ['The certificate of S needs renewal'],
  'clock-skewed': ['The clock on the host of S is wrong'],
  'console-certificate-expiring': ['The certificate of the console on S needs renewal'],
  'encryption-kit-missing': ['S accepts no backups until a recovery kit has its key'],
  'encryption-key-exposed': ['The encryption key of S is on one of its data disks'],
  'encryption-key-unchecked': ['The encryption key of S may be on one of its data disks'],
  'copies-not-spread': ['All copies of V are in one place', 'In one place'],
  'device-missing': ['The device of V is not attached or mounted', 'Not attached'],
  'device-stalled': ['The device of V does not complete requests', 'Device stalled'],
  'diffs-rejected': ['An archive rejects the changes of V', 'Rejected'],
  'disk-filling': ['The disk of S is filling up'],
  'disk-full': ['The disk of S is full', 'Disk full'],
  'export-failing': ['An export of V cannot be read', 'Export fails'],
  'file-deleted': ['A file of V was deleted while in use', 'File deleted'],
  'first-host-unreachable': ["The host with the group's keys does not answer"],
  'gateway-unreachable': ['Gateway S does not answer'],
  'group-damaged': ['Keys or configuration files are missing or damaged'],
  'group-stopped': ['The group is stopped'],
  'history-diverged': ['The data of S has diverged from the group'],
  'invitation-misused': ['Somebody else used the invitation for S'],
  'keys-not-spread': ["Only one host has an operator's key"],
  'libvirt-unreachable': ['libvirt does not answer on the host of S'],
  'log-filling': ['The log of V is filling up', 'Log filling'],
  'log-late': ['The changes of V arrive late', 'Late'],
  'log-overflow': ['The log of V has overflowed', 'Interrupted'],
  'node-behind': ['Catalog node S is behind'],
  'node-diverged': ['Catalog node S differs from the leader'],
  'node-unreachable': ['Catalog node S does not answer'],
  'notify-failing': ['Notifications to S fail'],
  'notify-missing': ['The host of S cannot send notifications'],
  'point-missing': ['V has no restore point'],
  'point-outdated': ['The newest point of V is old', 'Late'],
  'points-damaged': ['Some restore points of V at S are damaged', 'Points damaged'],
  'pool-disk-failed': ['The pool of S needs a new disk'],
  'pool-disk-missing': ['The pool of S is missing a disk'],
  'pool-disk-suspect': ['A disk of S may fail soon'],
  'pool-disk-unused': ['A new disk of S was not added'],
  'pool-files-lost': ['Files of X have too few shards', 'Damaged'],
  'pool-rebuilding': ['The pool of S is being repaired'],
  'pool-repair-failing': ['The repair of the pool of S keeps failing'],
  'pool-restore-only': ['Backups wait: the pool of S has no redundancy', 'Backups wait'],
  'pool-unavailable': ['Too many disks of S are missing', 'Disks missing'],
  'proxy-filling': ['Proxy S is filling up', 'Proxy filling'],
  'proxy-lost': ['The files of proxy S are gone', 'Proxy lost'],
  'proxy-unreachable': ['Proxy S does not answer', 'Proxy unreachable'],
  'replicas-rebuilding': ['Copies on S are replaced elsewhere'],
  'restore-incomplete': ['The restore of V was not completed', 'Half restored'],
  'retention-failing': ['A schedule fails to remove old points'],
  'retention-unscheduled': ['Nothing removes the old points of V'],
  'run-blocked': ['A run of X is blocked', 'Blocked'],
  'run-paused': ['A run is paused', 'Paused'],
  'run-stuck': ['A run is stuck', 'Stuck'],
  'schedule-idle': ['A schedule does nothing for some volumes'],
  'schedule-late': ['A schedule of V is late', 'Late'],
  'scrub-overdue': ['Archive S has not checked all its data in time', 'Scrub overdue'],
  'server-cloned': ['S exists on two hosts'],
  'server-crashing': ['S keeps crashing'],
  'simulated-failure': ['A simulated failure is in effect'],
  'size-changed': ['The size of V has changed', 'Size changed'],
  'source-exposed': ['The old disk of V could not be hidden from udev', 'Disk exposed'],
  'source-moved': ['The source of V has moved', 'Source moved'],
  'source-unverified': ['V has not been verified since its disk was last closed', 'Unverified'],
  'standby-lost': ['The standby of V is lost', 'Standby lost'],
  'standby-unreachable': ['Standby S does not answer', 'Standby unreachable'],
  'storage-damaged': ['The log or metadata of X is damaged', 'Source damaged'],
  'storage-lost': ['The data of X is gone', 'Source lost'],
  'storage-not-serving': ['Clients cannot use V', 'Not served'],
  'storage-outdated': ['The data of X was rolled back', 'Rolled back'],
  'storage-unreachable': ['Storage server S does not answer', 'Storage unreachable'],
  'supervisor-unreachable': ['A supervisor is not running'],
  'task-failing': ['A background task of S keeps failing'],
  'temporal-unreachable': ['Temporal does not answer, so no runs start'],
  'vm-drill-failed': ['The restore drill of VM V has failed or is overdue', 'Drill failed'],
  'vm-incomplete': ['The backup of VM V is incomplete', 'Incomplete'],
  'vm-continuous-late': ['The continuous backup of VM V is late', 'Late'],
  'vm-standby-not-ready': ['The standby of VM V is not ready', 'Standby not ready'],
  'vm-scratch-full': ['The backups of VM V run out of scratch space', 'Out of space'],
  'vm-unprotected': ['Some VMs on the host of S are not backed up'],
  'volume-rewritten': ['Most of V was rewritten', 'Rewritten'],
  'volume-unknown': ['V is missing from the catalog'],
  'voters-not-spread': ['A single failure would stop the catalog'],
  'worker-unreachable': ['Worker S does not answer'],
};

export const stateLabel = finding => KINDS[finding.kind]?.[1];

function heading({ kind, volume, server }) {
  const name = kind.startsWith('vm-') ? volume?.replace(/-definition$/, '') : volume;
  const subjects = { V: name, S: server, X: name ?? server };
  const template = KINDS[kind]?.[0];
  if (template?.match(/\b[VSX]\b/g)?.every(letter => subjects[letter]) ?? template) {
    return template.replace(/\b[VSX]\b/g, letter => subjects[letter]);
  }
  return capital(kind.replaceAll('-', ' ')) + (subjects.X ? `: ${subjects.X}` : '');
}

/** The first few findings. One cause often hits many volumes, so each kind gets only one card. */
export function firstFindings(findings, max) {
  const groups = [
    ...Map.groupBy(findings, ({ finding }) =>
      finding.volume ? finding.kind : finding.id,
    ).values(),
  ].slice(0, max);
  return [
    groups.map(([first, ...alike]) => findingCard(first, alike)),
    findings.length > groups.length &&
      el(
        'p',
        { key: 'all' },
        el('a#all-findings', { href: link('findings') }, 'Show all findings'),
      ),
  ];
}

function findingCard({ level, finding, host }, alike) {
  const tone = isStale() ? 'unknown' : TONES[level];
  const since =
    finding.since &&
    `since ${minute(finding.since, now())}, ${duration(now() - millis(finding.since))}`;
  const rows = live.overview.rows.filter(row =>
    finding.volume ? row.volumes.includes(finding.volume) : row.copies.includes(finding.server),
  );
  return el(
    'article.card.finding',
    { key: finding.id, 'data-kind': finding.kind, 'data-tone': tone },
    el(
      'header',
      el(
        'h2',
        { class: tone },
        el('span.unseen', `${capital(level.toLowerCase())}: `),
        el('span', heading(finding)),
      ),
      el('p', el('code', finding.kind), since && el('span', since)),
    ),
    el(
      'div',
      propertyList([
        ['Found', ...finding.evidence.map(sentence)],
        [
          'Affects',
          rows.length === 1
            ? el('a', { href: link('volumes', rows[0].id) }, rows[0].name)
            : names(
                rows.map(row => row.name),
                6,
              ),
        ],
        ['Likewise', names([...new Set(alike.map(entry => entry.finding.volume))], 6)],
        ['Loses', ...losses(finding.loses).map(text => el('strong', text))],
        ['Not possible', ...finding.ruledOut.map(rejected => sentence(rejected.reason))],
        ['If it is lost', finding.otherwise.length > 0 && otherwise(finding.otherwise)],
      ]),
      el(
        'div.next',
        el('h3', 'What to do'),
        finding.first && el('p', sentence(finding.first).replace(/[^.]$/, '$&.')),
        finding.next && [
          el(
            'p',
            finding.needsApproval ? [el('b', 'To accept the loss'), ', type'] : 'Type',
            host && [' on host ', el('b', host)],
            ':',
          ),
          command(finding.next),
        ],
        !finding.first && !finding.next && el('p', 'No command helps. See what was found.'),
        isCuredByBackup(finding) && h(BackUpNow, { volume: finding.volume }),
        finding.needsApproval &&
          el('p.note', 'The command asks for confirmation before it loses data.'),
      ),
    ),
  );
}

const isCuredByBackup = ({ kind, next }) =>
  ['point-missing', 'point-outdated', 'schedule-late'].includes(kind) &&
  / backup (full|hash) /.test(next);

/** On a phone there is no terminal to paste a command into. */
function BackUpNow({ volume }) {
  const [{ isStarted, error }, setOutcome] = useState({});
  const isRunning =
    !isStale() &&
    live.overview.running.some(operation => operation.volume === volume && /backup/.test(operation.kind));
  const start = () => {
    setOutcome({ isStarted: true });
    send('POST', volumePath(volume, '/runs'), { body: { action: 'backup' } }).catch(cause =>
      setOutcome({ error: cause }),
    );
  };
  if (isStarted || isRunning) {
    return el(
      'p',
      { role: 'status' },
      el(
        'a.busy',
        { href: link('runs', '', { volume }) },
        isRunning ? 'A backup is running' : 'A backup was started',
      ),
    );
  }
  return [
    may('run') && el('p', el('button', { onClick: start }, `Back up ${volume} now`)),
    error && failure(error),
  ];
}

/** A server's finding has "volume: loss; volume: loss". Equal losses are told once. */
function losses(text) {
  const parts = text?.split(/; (?=[\w-]+: )/).map(part => part.match(/^([\w-]+): ([^]*)$/)) ?? [];
  if (parts.includes(null)) return [sentence(text)];
  return [...Map.groupBy(parts, part => part[2])].map(([loss, all]) => {
    const volumes = all.map(part => part[1]);
    return `${names(volumes, 6)}: ${localised(loss)}`;
  });
}

function otherwise(remedies) {
  const more = remedies.length - OTHERWISE_MAX;
  return el(
    'details',
    el('summary', `What to do for ${count(remedies.length, 'volume')} if it never comes back`),
    remedies
      .slice(0, OTHERWISE_MAX)
      .map(remedy =>
        el(
          'div.remedy',
          el('p', el('b', remedy.volume), remedy.loses && [' loses ', el('strong', remedy.loses)]),
          remedy.next && (remedy.next.startsWith('backstay ') ? command(remedy.next) : el('p', remedy.next)),
        ),
      ),
    more > 0 && el('p.note', `'backstay doctor' shows the other ${more}.`),
  );
}

/** What the survey could not find out. */
export function unknownList({ unknown }) {
  return (
    unknown.length > 0 &&
    el(
      'ul#unknown.card.plain',
      unknown.map(text =>
        el('li', el('span.unknown', el('span', 'Not known now: ', localised(text)))),
      ),
    )
  );
}

export function Findings() {
  const [shown, setShown] = useState(PAGE_SIZE);
  const { findings, level } = live.overview;
  const isKnown = !isStale() && level === 'OK';
  return [
    findings.length > 0
      ? hero(
          isStale() ? 'unknown' : TONES[level],
          count(findings.length, 'finding'),
          'In the order of repair: begin with the first, because it may cause the others.',
        )
      : hero(
          isKnown ? 'ok' : 'unknown',
          isKnown ? 'No findings' : 'The findings are unknown',
          "This page shows what 'backstay doctor' finds.",
        ),
    findings.slice(0, shown).map(entry => findingCard(entry, [])),
    findings.length > shown &&
      el(
        'p',
        el(
          'button',
          { onClick: () => setShown(shown + PAGE_SIZE) },
          `Show more (${findings.length - shown} left)`,
        ),
      ),
    unknownList(live.overview),
  ];
}
