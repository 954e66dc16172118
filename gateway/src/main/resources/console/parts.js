// Small parts that several pages use.

import { h } from '/vendor/preact.js';
import { useRef, useState } from '/vendor/hooks.js';
import { may, now, session } from './api.js';
import { HIDDEN, el, plain } from './dom.js';
import { SECOND, bytes, capital, duration, full, millis, minute, moment } from './format.js';
import { isStale, live } from './live.js';

/** The class that gives a level of the API its shape and colour. */
export const TONES = { OK: 'ok', WARNING: 'warn', CRITICAL: 'bad', UNKNOWN: 'unknown' };

const RIGHTS = { run: 'start runs', files: 'read files', see: 'see the group' };

/** A state as a shape and a word. Without a recent update it is unknown, whatever it was (W5). */
export function state(tone, label, extraClass = '') {
  const [shownTone, shownLabel] = isStale() ? ['unknown', 'Unknown'] : [tone, label];
  return el('span.state', { class: `${shownTone} ${extraClass}` }, shownLabel);
}

/** The answer at the top of a page. */
export function hero(tone, title, ...text) {
  return el(
    'div#verdict.hero',
    { 'data-state': tone },
    el('i', { class: tone }),
    el('div', el('h1', { 'aria-live': 'polite' }, title), el('p', ...text)),
  );
}

/** A section with a heading. "aside" goes to the right of the heading. */
export function card(id, title, aside, ...content) {
  return el(
    'section.card',
    { id, key: id, 'aria-labelledby': `${id}-title` },
    el('header', el('h2', { id: `${id}-title` }, title), aside),
    ...content,
  );
}

/** Columns are [heading, classes]; each row is { key, cells, ...attributes of the row }. */
export function table(columns, rows) {
  return el(
    'table',
    el(
      'thead',
      el(
        'tr',
        columns.map(([heading, classes, title]) =>
          el('th', { scope: 'col', class: classes, title }, heading),
        ),
      ),
    ),
    el(
      'tbody',
      rows.map(({ cells, ...attributes }) =>
        el(
          'tr',
          attributes,
          cells.map((cell, i) => el('td', { class: columns[i][1] }, cell)),
        ),
      ),
    ),
  );
}

/** A list of [term, ...descriptions]. Terms without a description are left out. */
export function propertyList(entries) {
  return el(
    'dl.properties',
    entries.map(([term, ...descriptions]) => {
      const given = descriptions.filter(Boolean);
      return given.length > 0 && [el('dt', term), given.map(value => el('dd', value))];
    }),
  );
}

export const empty = (...text) => el('p.empty', ...text);

export const loading = (text = 'Loading…') => el('p.empty.loading', { role: 'status' }, text);

/** A message of a server, with its times in the same zone as the rest of the page. */
export const localised = text =>
  text.replace(/(?<=^|[ (])\d{4}-\d\d-\d\dT[\d:.]+\dZ/g, time => moment(time, now()));

/** Like localised, with a capital first letter unless it begins with a name, whose case matters. */
export function sentence(text) {
  const first = text.match(/^[\w/-]*/)[0];
  const isName = /[\d_/-]/.test(first) || live.overview?.rows.some(row => row.name === first);
  return localised(isName ? text : capital(text));
}

/** How long ago, with the exact time as a tooltip. */
export function ago(time, suffix = ' ago') {
  return el('time', { dateTime: time, title: full(time) }, duration(now() - millis(time)) + suffix);
}

export function filterField(label, value, onChange) {
  return el('input#filter', {
    type: 'search',
    placeholder: label,
    'aria-label': label,
    value,
    onInput: event => onChange(event.target.value),
  });
}

/** How full a server's disk is, as an item of a list with the class "rows". */
export function diskUse(server, ...description) {
  const disk = server.disk;
  if (!disk || isStale()) {
    return el(
      'li',
      el('p', el('b', server.name), ...description, el('span', state('unknown', 'No answer'))),
    );
  }
  const used = disk.totalBytes - disk.freeBytes;
  const fullIn = disk.secondsToFull ? ` · full in ${duration(disk.secondsToFull * SECOND)}` : '';
  return el(
    'li',
    el(
      'p',
      el('b', server.name),
      ...description,
      el('span', `${bytes(used)} of ${bytes(disk.totalBytes)}${fullIn}`),
    ),
    el('progress', {
      class: disk.error ? 'amber' : 'grey',
      max: disk.totalBytes,
      value: used,
      'aria-label': `Used space on the disk of ${server.name}`,
    }),
    server.space && el('p.note', savings(server.space)),
    disk.error && el('p.problem', state('warn', capital(disk.error))),
  );
}

function savings({ protectedBytes, storedBytes }) {
  const ratio = (protectedBytes / storedBytes).toFixed(1);
  return `${bytes(protectedBytes)} protected, ${bytes(storedBytes)} stored, ratio ${ratio}`;
}

/** An error of the API: what happened, what was found, and what to do next. */
export function failure(error) {
  return el(
    'div.failure',
    { role: 'alert' },
    el('p', el('span.bad', sentence(error.message))),
    error.found && el('p', sentence(error.found)),
    error.next &&
      el('p', 'Next: ', error.next.includes('backstay ') ? error.next : localised(error.next)),
  );
}

/** Why the token does not allow something, and how to get one that does. */
export function missingRight(right) {
  if (may(right) || !session.claims) return null;
  const end = session.claims.until[right];
  return el(
    'div.missing',
    { id: `missing-${right}` },
    el(
      'p.note',
      end
        ? `Your right to ${RIGHTS[right]} ended at ${minute(end, now())}.`
        : `Your token does not allow you to ${RIGHTS[right]}.`,
      ' An operator gets a new link with:',
    ),
    command(commandLine('console')),
  );
}

/** A command line from its words, quoted for bash and zsh. Empty words are left out. */
export function commandLine(...words) {
  const { directory } = live.overview ?? {};
  const place = directory ? ['--dir', directory] : [];
  return ['backstay', ...place, ...words.flat().filter(word => word || word === 0)]
    .map(word => quoted(String(word)))
    .join(' ');
}

function quoted(word) {
  if (/^[\w@%+:,./-]+$/.test(word)) return word;
  if (word.search(HIDDEN) < 0) return `'${word.replaceAll("'", "'\\''")}'`;
  const escaped = character =>
    [...new TextEncoder().encode(character)]
      .map(byte => '\\x' + byte.toString(16).padStart(2, '0'))
      .join('');
  return `$'${word.replace(/['\\]/g, '\\$&').replace(HIDDEN, escaped)}'`;
}

/** A command to copy. The clipboard gets exactly what is shown, and always one line (W6). */
export const command = line => h(Command, { line: plain(line), key: line });

function Command({ line }) {
  const [label, setLabel] = useState('Copy');
  const code = useRef();
  async function copy() {
    try {
      await navigator.clipboard.writeText(line);
      setLabel('Copied');
    } catch {
      getSelection().selectAllChildren(code.current);
      setLabel('Selected');
    }
    setTimeout(() => setLabel('Copy'), 2 * SECOND);
  }
  // A line break within an option, or before its short value, would be hard to read.
  const words = line
    .split(/((?<= )--[a-z-]+(?: [\w.]{1,12}(?= |$))?)/)
    .map((part, i) => (i % 2 ? el('span', part) : part));
  return el(
    'div.cmd',
    el('code', { ref: code }, words),
    el('button', { type: 'button', onClick: copy, 'aria-live': 'polite' }, label),
  );
}
