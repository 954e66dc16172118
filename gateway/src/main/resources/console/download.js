// Downloads (rule W13). A form lets the browser stream the answer to its disk, which a script
// cannot do everywhere, and keeps the token out of the URL.

import { useEffect } from '/vendor/hooks.js';
import { PREFIX, session, volumePath } from './api.js';
import { el } from './dom.js';
import { failure } from './parts.js';

const ORIGIN_KEY = 'backstay.download';
const REFUSAL_KEY = 'backstay.refusal';

/** If the gateway refuses, it sends the browser to the page Refused. */
export function download(volume, fields) {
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
 * link to this page, so its text counts only if this tab has asked for a download.
 */
export function Refused({ parameters }) {
  useEffect(() => {
    const origin = sessionStorage.getItem(ORIGIN_KEY);
    sessionStorage.removeItem(ORIGIN_KEY);
    if (origin) sessionStorage.setItem(REFUSAL_KEY, parameters.message ?? '');
    location.replace(origin ?? '#/');
  }, []);
  return null;
}

/** Why the last download was refused, once. */
export function takeRefusal() {
  const found = sessionStorage.getItem(REFUSAL_KEY);
  sessionStorage.removeItem(REFUSAL_KEY);
  return (
    found !== null &&
    el('div#download-refused.card', failure({ message: 'the download was refused', found }))
  );
}
