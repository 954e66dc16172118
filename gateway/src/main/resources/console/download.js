// Downloads. A form lets the browser stream the answer to its disk, which a script
// cannot do everywhere, and keeps the token out of the URL.

import { useEffect } from '/vendor/hooks.js';
import { PREFIX, session, volumePath } from './api.js';
import { el } from './dom.js';
import { failure } from './parts.js';

const ORIGIN_KEY = 'backstay.download';

/** The last refusal, with the page that shows it. */
let refused = null;

/** If the gateway refuses, it sends the browser to the page Refused. */
export function download(volume, fields) {
  refused = null;
  sessionStorage.setItem(ORIGIN_KEY, location.hash);
  const form = Object.assign(document.createElement('form'), {
    method: 'POST',
    action: PREFIX + volumePath(volume, '/download'),
    hidden: true,
  });
  for (const [name, value] of Object.entries({ ...fields, token: session.token })) {
    if (value == null) continue;
    form.append(Object.assign(document.createElement('input'), { type: 'hidden', name, value }));
  }
  document.body.append(form);
  form.submit();
  form.remove();
}

/**
 * Returns to the page that began the download, which then shows the error. Anybody can make a
 * link to this page, so its text counts only after a redirect within the console's own origin.
 */
export function Refused({ parameters }) {
  useEffect(() => {
    const page = sessionStorage.getItem(ORIGIN_KEY);
    sessionStorage.removeItem(ORIGIN_KEY);
    const [arrival] = performance.getEntriesByType('navigation');
    if (page && arrival?.redirectCount > 0) refused = { page, found: parameters.message };
    location.replace(page ?? '#/');
  }, []);
  return null;
}

/** Why the last download of this page was refused, if it was. */
export function downloadError() {
  return (
    refused?.page === location.hash &&
    el(
      'div#download-refused.card',
      failure({ message: 'the download was refused', found: refused.found }),
    )
  );
}
