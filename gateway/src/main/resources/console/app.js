// The console's entry point: signs in, draws the frame, and chooses the page.
//
//   api.js, live.js      requests and the session; the overview, kept current by events
//   dom.js, parts.js     elements, and the parts that all pages use
//   overview.js, ...     one module for each page; only the first screen loads at once

import { h, render } from '/vendor/preact.js';
import { useEffect, useErrorBoundary, useState } from '/vendor/hooks.js';
import { changes, coversAll, may, now, session, signIn, signOut } from './api.js';
import { el, joined, plain } from './dom.js';
import { Findings } from './findings.js';
import { HOUR, SECOND, clock, date, millis, minute, moment, zone } from './format.js';
import { isStale, live, start } from './live.js';
import { Overview, Volumes } from './overview.js';
import { command, failure, hero, loading, missingRight } from './parts.js';
import { current, link } from './route.js';
import { findRow } from './rows.js';

const LINK_PREFIX = '#bkl1.';

/** "list" is the page without a name after it, and "detail" the page with a name. */
const PAGES = {
  '': { title: 'Overview', icon: 'home', list: Overview },
  findings: { title: 'Findings', list: Findings },
  volumes: { title: 'Volumes', icon: 'vol', list: Volumes, detail: lazy('./volume.js', 'Volume') },
  files: {
    title: 'Files',
    icon: 'dir',
    list: lazy('./files.js', 'ChooseVolume'),
    detail: lazy('./files.js', 'Files'),
  },
  hosts: { title: 'Hosts', icon: 'host', list: lazy('./hosts.js', 'Hosts') },
  runs: {
    title: 'Runs',
    icon: 'run',
    list: lazy('./runs.js', 'Runs'),
    detail: lazy('./runs.js', 'Run'),
  },
  schedules: { title: 'Schedules', icon: 'plan', list: lazy('./schedules.js', 'Schedules') },
  space: { title: 'Space', icon: 'pie', list: lazy('./space.js', 'Space') },
  refused: { title: 'Download', list: lazy('./download.js', 'Refused') },
};

const RIGHTS = { see: 'View', run: 'Start runs', files: 'Read files' };

takeLink();
start();
addEventListener('hashchange', () => {
  if (session.token) session.ended = null;
  takeLink();
  draw();
});
changes.addEventListener('change', draw);
setInterval(() => document.hidden || draw(), SECOND); // Ages grow, and old states become unknown.
draw();

/** Removes the token from the URL before anything else happens. */
function takeLink() {
  if (!location.hash.startsWith(LINK_PREFIX)) return;
  const text = location.hash.slice(1);
  history.replaceState(null, '', '/#/');
  signIn(text);
}

function draw() {
  const isSignedIn = session.token && !session.isSigningIn;
  render(h(isSignedIn ? Frame : SignIn), document.getElementById('app'));
}

function brand() {
  return el('p.brand', el('img', { src: '/icon.svg', alt: '', width: 24, height: 24 }), 'Backstay');
}

function SignIn() {
  document.title = 'Sign in · Backstay';
  if (session.isSigningIn) return el('main.sign-in', loading('Signing in…'));
  return el(
    'main#sign-in.sign-in',
    brand(),
    el(
      'div.card',
      el(
        'div.form',
        el('h1', 'Sign in with a link'),
        session.ended && failure(session.ended),
        el(
          'p',
          'The console has no passwords. On the first host of the group, or wherever you keep an ',
          "operator's key, type:",
        ),
        command('backstay console'),
        el(
          'p.note',
          'It prints a link, and a QR code for your phone. ',
          'A link works once, within 5 minutes.',
        ),
      ),
    ),
  );
}

function Frame() {
  const route = current();
  const page = Object.hasOwn(PAGES, route.page) ? PAGES[route.page] : { title: 'Not found' };
  const name = (live.overview && route.page !== 'runs' && findRow(route.name)?.name) || route.name;
  const place = `${route.page}/${route.name}`;
  const found = live.overview?.findings.length;
  document.title = plain(`${found ? `(${found}) ` : ''}${name || page.title} · Backstay`);
  useEffect(() => {
    // Like a new page: keyboards and screen readers continue at the top of the content.
    scrollTo(0, 0);
    if (document.activeElement !== document.body) focusContent();
  }, [place]);
  return el(
    'div.frame',
    el('button.skip', { onClick: focusContent }, 'Skip to the content'),
    el('aside.side', { 'aria-label': 'Navigation and session' }, brand(), menu(route), holder()),
    el(
      'main#content',
      { tabIndex: -1 },
      el(
        'header.top',
        el(
          'p.crumbs',
          joined(
            [
              live.overview?.group ?? session.group,
              name && el('a', { href: link(route.page) }, page.title),
              el('b', name || page.title),
            ],
            el('span', { 'aria-hidden': true }, '/'),
          ),
        ),
        liveIndicator(),
      ),
      session.ended &&
        el(
          'div.card',
          failure({
            message: `the link was not accepted: ${session.ended.message}`,
            found: 'you are still signed in with your earlier token',
          }),
        ),
      h(Content, { key: place, page: route.name ? page.detail : page.list, route }),
    ),
  );
}

function focusContent() {
  document.getElementById('content').focus({ preventScroll: true });
}

function Content({ page, route }) {
  const [error] = useErrorBoundary(cause => console.error(cause));
  if (error) return failure({ message: 'this page cannot be shown', found: error.message });
  if (!page) return hero('unknown', 'There is no such page', 'Choose one from the menu.');
  if (session.claims && !may('see')) {
    return [hero('unknown', 'Your token does not show the group'), missingRight('see')];
  }
  if (!live.overview) {
    return live.error
      ? [
          hero('unknown', 'The state of the backups is unknown', 'The console keeps trying.'),
          el('div.card', failure(live.error)),
        ]
      : loading();
  }
  return [
    isStale() &&
      route.page !== '' &&
      el(
        'p#stale.card.banner',
        { role: 'alert' },
        el(
          'span.unknown',
          `No news since ${moment(live.overview.time, now())}. This page may be out of date.`,
        ),
      ),
    h(page, { name: route.name, parameters: route.parameters }),
  ];
}

function menu(route) {
  const findings = live.overview?.findings ?? [];
  const badge =
    findings.length > 0 &&
    el(
      'b.count',
      { class: findings.some(entry => entry.level === 'CRITICAL') ? '' : 'mild' },
      findings.length,
      el('span.unseen', ' findings'),
    );
  const here = route.page === 'findings' ? '' : route.page;
  return el(
    'nav',
    { 'aria-label': 'Pages' },
    Object.entries(PAGES).map(
      ([path, { title, icon }]) =>
        icon &&
        el(
          'a.i',
          { class: icon, href: link(path), 'aria-current': path === here && 'page' },
          title,
          path === '' && badge,
        ),
    ),
  );
}

function holder() {
  const claims = session.claims;
  const isNear = time => Math.abs(millis(time) - now()) <= 12 * HOUR;
  const end = time => (isNear(time) ? minute(time, now()).replace(/ \d{4},/, ',') : date(time));
  return el(
    'div#who.who',
    claims && [
      el('b', claims.name),
      el(
        'ul',
        Object.keys(RIGHTS)
          .filter(right => claims.until[right])
          .map(right =>
            el(
              'li',
              `${RIGHTS[right]} ${may(right) ? 'until' : 'ended'} ${end(claims.until[right])}`,
            ),
          ),
      ),
      !coversAll() && el('p', `Only ${claims.volumes}`),
    ],
    el('button#sign-out.quiet', { onClick: signOut }, 'Sign out'),
  );
}

function liveIndicator() {
  if (!live.overview) return el('p#live.live.off', 'Connecting');
  const time = live.overview.time;
  if (isStale()) return el('p#live.live.off', `No news since ${moment(time, now())}`);
  return el(
    'p#live.live',
    { class: live.error && 'off' },
    live.error ? 'Reconnecting' : 'Live',
    ' · ',
    el('span.w', `${date(time)}, `),
    `${clock(time)} ${zone(time)}`,
  );
}

/** A page whose module is loaded when it is first shown. */
function lazy(module, name) {
  let page;
  return function Lazy(props) {
    const [error, setError] = useState();
    useEffect(() => {
      if (page) return;
      import(module).then(loaded => {
        page = loaded[name];
        draw();
      }, setError);
    }, []);
    if (error)
      return failure({ message: 'this page could not be loaded', next: 'reload the page' });
    return page ? h(page, props) : loading();
  };
}
