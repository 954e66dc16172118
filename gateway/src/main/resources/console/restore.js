// The ways to get the chosen point back. What overwrites data, or needs a path or a host that the
// operator chooses, is a command to copy.

import { useState } from '/vendor/hooks.js';
import { useActions } from './actions.js';
import { may, now } from './api.js';
import { el, joined } from './dom.js';
import { download } from './download.js';
import { MINUTE, SECOND, bytes, duration, millis, moment } from './format.js';
import { momentField } from './moment.js';
import { card, command, commandLine, failure, missingRight } from './parts.js';
import { link } from './route.js';

const PROOFS = {
  consistent: 'file systems frozen',
  'crash-consistent': 'crash-consistent',
  continuous: 'crash-consistent',
  unproven: 'the source may have changed meanwhile',
};

export function Restore({ row, volume, chosen }) {
  const [how, setHow] = useState('files');
  const actions = useActions(volume.name);
  const point = chosen.point;
  const options = point ? restoreOptions(row, volume, chosen, actions) : [];
  const selected = options.find(option => option.id === how);
  return card(
    'restore',
    'Restore',
    null,
    el(
      'div.form',
      momentField(chosen),
      chosen.error && failure(chosen.error),
      point && [
        description(chosen),
        el(
          'div.choices',
          { role: 'radiogroup', 'aria-label': 'How to restore' },
          options.map(option =>
            el(
              'label',
              el('input', {
                type: 'radio',
                name: 'how',
                value: option.id,
                checked: option === selected,
                onChange: () => setHow(option.id),
              }),
              el('b', option.title),
              option.line && el('span.i.term', 'Terminal'),
              option.text,
            ),
          ),
        ),
        // While another point is being looked up, nothing may be done with the previous one.
        el(
          'div.chosen-option',
          { inert: !chosen.isCurrent },
          selected.control,
          selected.line && command(selected.line),
          selected.note && el('p.note', selected.note),
          selected.right && missingRight(selected.right),
        ),
        actions.outcome,
      ],
    ),
  );
}

function description({ point, found }) {
  const gap = found.gapSeconds * SECOND;
  const isQuiet = found.evidence === 'nothing-written';
  return el(
    'p#chosen-point.note',
    { 'data-gid': point.gid },
    el('b', `Point ${point.gid}, of ${moment(point.time, now())}`),
    el('br'),
    joined([
      gap < SECOND
        ? `${duration(now() - millis(point.time))} ago`
        : `${duration(gap)} before this moment`,
      gap >= SECOND && (isQuiet ? 'nothing was written in between' : 'later writes are not in it'),
      gap < SECOND &&
        millis(point.quietUntil) - millis(point.time) > MINUTE &&
        `unchanged until ${moment(point.quietUntil, now())}`,
      point.label && `label ${point.label}`,
      PROOFS[point.proof],
      point.lockedUntil && `locked until ${moment(point.lockedUntil, now())}`,
    ]),
  );
}

function restoreOptions(row, volume, { point, archive, found }, actions) {
  const name = volume.name;
  const gid = point.gid;
  const which = ['--gid', gid, archive && ['--archive', archive]].flat();
  const isVm = row.kind === 'VM';
  // 'vm restore' takes the last point up to a time. Continuous points may share a second.
  const time = volume.capture
    ? point.time
    : new Date(millis(point.time) + SECOND).toISOString().replace(/\.\d+/, '');
  const at = ['--at', time];
  return [
    {
      id: 'files',
      title: 'Single files',
      text: 'Browse and download',
      right: 'files',
      control:
        may('files') &&
        el(
          'a#browse.button.main',
          { href: link('files', name, { gid, archive }) },
          'Browse the files',
        ),
    },
    {
      id: 'new-file',
      title: 'To a new file',
      text: `${bytes(point.sizeBytes)}, on a host or as a download`,
      right: 'run',
      control: [
        actions.button('#restore-file.main', 'Restore to a new file', 'restore', gid),
        el(
          'button#download-point',
          {
            disabled: !may('files'),
            title: may('files') ? undefined : 'Your token does not allow you to read files',
            onClick: () => download(name, { gid, archive: found.archive }),
          },
          'Download the image',
        ),
        el(
          'details.note',
          el('summary', 'To a path of your choice'),
          command(commandLine('restore', name, which, '--to', `./${name}-${gid}.img`)),
        ),
      ],
    },
    isVm
      ? {
          id: 'new-vm',
          title: 'As a new VM',
          text: 'With all its disks',
          line: commandLine('vm', 'restore', row.name, '--as', `${row.name}-restored`, at),
          note: 'Add --host HOST for another host, and --start to boot it at once.',
        }
      : {
          id: 'export',
          title: 'Export over NBD',
          text: 'At once, without a copy',
          line: commandLine('export', 'open', name, which),
          note: 'It prints the address to connect to.',
        },
    {
      id: 'in-place',
      title: 'In place',
      text: 'Replaces what is there',
      line: isVm
        ? commandLine('vm', 'restore', row.name, '--in-place', at)
        : commandLine('restore', name, '--in-place', which),
      note: isVm
        ? 'Shut the VM down first.'
        : 'The terminal shows what would be lost, and asks first.',
    },
  ];
}
