// The session, and requests to the gateway.

import { useEffect, useState } from '/vendor/hooks.js';
import { SECOND, millis } from './format.js';
import { query } from './route.js';

export const PREFIX = '/api/v1';

const TOKEN_KEY = 'backstay.token';
const RESPONSE_TIMEOUT = 60 * SECOND;
const RETRY_AFTER = 5 * SECOND;

/**
 * token: null while nobody is signed in. claims and group: null until the gateway has described the
 * token. ended: the error that ended the last session or refused a link.
 */
export const session = {
  token: localStorage.getItem(TOKEN_KEY),
  claims: null,
  group: null,
  ended: null,
  isSigningIn: false,
};

/** Receives the event "change" whenever the session or the overview has changed. */
export const changes = new EventTarget();
export const changed = () => changes.dispatchEvent(new Event('change'));

let clockOffset = 0;

/** The gateway's time. The clock of a phone or laptop may be wrong. */
export const now = () => Date.now() + clockOffset;

export function setClock(time) {
  clockOffset = time - Date.now();
}

/** An error of the API, with the fields of docs/reference/schemas/error.json. */
export class Failure extends Error {
  constructor(error, status = 0) {
    super(error.message);
    Object.assign(this, { code: error.code, found: error.found, next: error.next, status });
  }

  /** Whether the same request may succeed later. */
  get isTransient() {
    return this.status === 0 || this.status === 429 || this.status >= 500;
  }
}

/** Returns the successful response, or throws a Failure. */
export async function send(method, path, { body, signal, token = session.token } = {}) {
  const headers = {};
  if (token) headers.Authorization = `Bearer ${token}`;
  if (body) headers['Content-Type'] = 'application/json';
  const response = await fetch(PREFIX + path, {
    method,
    headers,
    body: body && JSON.stringify(body),
    signal: signal ?? AbortSignal.timeout(RESPONSE_TIMEOUT),
  }).catch(() => {
    throw new Failure({ code: 'unreachable', message: 'the gateway does not answer' });
  });
  if (response.ok) return response;
  // A reverse proxy answers with a page of its own if no gateway is running.
  const { error } = await response.json().catch(() => ({}));
  const failure = new Failure(
    error ?? { code: 'unreachable', message: `the gateway answered with ${response.status}` },
    response.status,
  );
  if (response.status === 401 && token && token === session.token) forget(failure);
  throw failure;
}

export const volumePath = (volume, rest = '', parameters = {}) =>
  `/volumes/${encodeURIComponent(volume)}${rest}${query(parameters)}`;

/** Exchanges a link for a token. If that fails, an earlier session continues. */
export async function signIn(link) {
  session.isSigningIn = true;
  changed();
  try {
    const reply = await (await send('POST', '/session', { body: { link }, token: null })).json();
    localStorage.setItem(TOKEN_KEY, reply.token);
    Object.assign(session, { token: reply.token, ended: null });
    described(reply);
  } catch (failure) {
    session.ended = failure;
  }
  session.isSigningIn = false;
  changed();
}

export async function describeSession() {
  const token = session.token;
  const reply = await (await send('GET', '/session')).json();
  if (token === session.token) described(reply);
}

function described({ claims, group, now }) {
  Object.assign(session, { claims, group });
  setClock(millis(now));
  changed();
}

/** Revokes the token. This browser forgets it even if no gateway can be told. */
export async function signOut() {
  const { token, claims } = session;
  forget(null);
  await send('DELETE', '/session', { token }).catch(failure => {
    if (failure.status === 401) return;
    session.ended = new Failure({
      message: 'this browser is signed out, but the token could not be revoked',
      found: failure.message,
      next: `backstay group token revoke ${claims?.id ?? 'ID'}`,
    });
    changed();
  });
}

function forget(reason) {
  if (localStorage.getItem(TOKEN_KEY) === session.token) localStorage.removeItem(TOKEN_KEY);
  Object.assign(session, { token: null, claims: null, ended: reason });
  changed();
}

// Signing in or out in one tab applies to all of them.
addEventListener('storage', () => {
  const token = localStorage.getItem(TOKEN_KEY);
  if (token === session.token) return;
  Object.assign(session, { token, claims: null, ended: null });
  changed();
});

/** Whether the token has the right "see", "run" or "files" now. The servers check it again. */
export const may = right => millis(session.claims?.until[right] ?? 0) > now();

export const coversAll = () => session.claims?.volumes === '*';

/**
 * Reads a path of the API, and again every so often. Returns { data, error, isCurrent }. While
 * another path loads, data is that of the previous one and isCurrent is false.
 *
 * @param path null to read nothing
 * @param delay waits this long first, so that a path that changes quickly is read only once
 * @param within how long the answer may take
 */
export function useQuery(path, { every = 0, delay = 0, within = RESPONSE_TIMEOUT } = {}) {
  const [reply, setReply] = useState({});
  useEffect(() => {
    if (!path) return undefined;
    const left = new AbortController();
    let timer = setTimeout(read, delay);
    async function read() {
      let next = every;
      if (document.hidden) {
        next = SECOND;
      } else {
        const signal = AbortSignal.any([left.signal, AbortSignal.timeout(within)]);
        const result = await send('GET', path, { signal })
          .then(response => response.json())
          .then(
            data => ({ data }),
            error => ({ error }),
          );
        if (left.signal.aborted) return;
        setReply({ ...result, path });
        if (result.error?.isTransient) next = RETRY_AFTER;
      }
      if (next) timer = setTimeout(read, next);
    }
    return () => {
      left.abort();
      clearTimeout(timer);
    };
  }, [path, every, session.token]);
  const isCurrent = reply.path === path;
  return path ? { data: reply.data, error: isCurrent ? reply.error : undefined, isCurrent } : {};
}
