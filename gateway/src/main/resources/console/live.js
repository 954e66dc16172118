// Keeps the overview up to date from the gateway's events. Each connection starts with
// the whole overview, so it does not matter which gateway answers.

import { Failure, changed, changes, describeSession, send, session, setClock } from './api.js';
import { SECOND, millis } from './format.js';

/** After this time without news, all states are unknown. */
const TRUSTED_FOR = 30 * SECOND;

/** A gateway sends an event at least every 10 s, so a longer silence is a dead connection. */
const SILENCE_MAX = 20 * SECOND;
const RETRY_AFTER_MAX = 8 * SECOND;
const RANKS = { CRITICAL: 0, UNKNOWN: 1, WARNING: 2, OK: 3 };

/** overview: null before the first event. error: why the last connection ended. */
export const live = { overview: null, error: null };

let surveyed = { monotonic: 0, wall: 0 };
let following = { token: null, stop: null };

/** The age of the survey. The monotonic clock stops while some devices sleep, so both count. */
export function age() {
  return Math.max(performance.now() - surveyed.monotonic, Date.now() - surveyed.wall);
}

export const isStale = () => !live.overview || age() > TRUSTED_FOR;

/** Follows the events while somebody is signed in and the page is visible. */
export function start() {
  changes.addEventListener('change', follow);
  // A browser has only six connections to a host, so hidden tabs must not keep theirs.
  document.addEventListener('visibilitychange', follow);
  follow();
}

function follow() {
  if (!session.token) Object.assign(live, { overview: null, error: null });
  const token = document.hidden ? null : session.token;
  if (token === following.token) return;
  following.stop?.abort();
  following = { token, stop: new AbortController() };
  if (token) keepConnected(following.stop.signal);
}

async function keepConnected(stopped) {
  let pause = SECOND / 2;
  while (!stopped.aborted) {
    const before = live.overview;
    // This also notices a token that has ended, and takes the gateway's time.
    describeSession().catch(() => {});
    const error = await readEvents(stopped).catch(failure => failure);
    if (stopped.aborted) return;
    live.error =
      error instanceof Failure ? error : new Failure({ message: 'the connection broke' });
    changed();
    pause = live.overview === before ? Math.min(2 * pause, RETRY_AFTER_MAX) : SECOND / 2;
    await new Promise(resolve => setTimeout(resolve, pause * (0.5 + Math.random() / 2)));
  }
}

async function readEvents(stopped) {
  const silent = new AbortController();
  let timer = setTimeout(() => silent.abort(), SILENCE_MAX);
  try {
    const signal = AbortSignal.any([stopped, silent.signal]);
    const response = await send('GET', '/events', { signal });
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    for (let rest = '', read; !(read = await reader.read()).done;) {
      clearTimeout(timer);
      timer = setTimeout(() => silent.abort(), SILENCE_MAX);
      const events = (rest + read.value).split('\n\n');
      rest = events.pop();
      events.forEach(receive);
    }
  } finally {
    clearTimeout(timer);
    silent.abort();
  }
}

function receive(event) {
  // "." would stop at U+2028, which JSON does not escape.
  const [, name, data] = event.match(/^event: (\w+)\ndata: ([^\n]*)$/) ?? [];
  if (name === 'error') throw new Failure(JSON.parse(data).error);
  if (name !== 'overview' && name !== 'change') return;
  const update = JSON.parse(data);
  const before = name === 'change' ? live.overview : { rows: [] };
  const rows = new Map([...before.rows, ...update.rows].map(row => [row.id, row]));
  update.removed.forEach(id => rows.delete(id));
  live.overview = { ...before, ...update.fields, rows: [...rows.values()].sort(worstFirst) };
  live.error = null;
  surveyed = {
    monotonic: performance.now() - update.ageMillis,
    wall: Date.now() - update.ageMillis,
  };
  if (!session.claims) setClock(millis(live.overview.time) + update.ageMillis);
  changed();
}

function worstFirst(a, b) {
  const rank = row => 2 * RANKS[row.level] + (row.restorable === 'YES' ? 1 : 0);
  return rank(a) - rank(b) || (a.name < b.name ? -1 : 1);
}
