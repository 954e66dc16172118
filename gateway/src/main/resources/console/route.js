// The page and its parameters are in the URL's fragment: #/volumes/web?gid=7

export const query = parameters => {
  const given = Object.entries(parameters).filter(([, value]) => value != null && value !== '');
  return given.length ? '?' + new URLSearchParams(given) : '';
};

/** The link to a page. Names are encoded, so they cannot lead anywhere else. */
export function link(page, name, parameters = {}) {
  return `#/${page}${name ? '/' + encodeURIComponent(name) : ''}${query(parameters)}`;
}

export function current() {
  const [, page = '', name = '', search = ''] =
    location.hash.match(/^#\/([^/?]*)\/?([^?]*)\??(.*)$/) ?? [];
  return { page, name: decoded(name), parameters: Object.fromEntries(new URLSearchParams(search)) };
}

/** Changes parameters of the current page, without a new entry in the browser's history. */
export function change(changed) {
  const { page, name, parameters } = current();
  location.replace(link(page, name, { ...parameters, ...changed }));
}

function decoded(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
