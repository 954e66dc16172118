// Builds elements. All text passes through here, so text never becomes
// markup, and characters that could hide or reorder other text are shown as their code.

import { h, isValidElement } from '/vendor/preact.js';

/** Control, direction and other invisible characters, and the API's stand-ins for bad UTF-8. */
export const HIDDEN = /([\p{Cc}\p{Cf}\p{Co}\p{Cs}\p{Zl}\p{Zp}])/gu;

const TEXT_ATTRIBUTES = ['aria-label', 'aria-valuetext', 'title'];

/**
 * Like Preact's h, with an id and classes in the tag: el('p#sum.note', { title }, 'text').
 * The attributes are optional.
 */
export function el(selector, ...children) {
  const attributes = isAttributes(children[0]) ? { ...children.shift() } : {};
  const [head, ...classes] = selector.split('.');
  const [tag, id] = head.split('#');
  if (id) attributes.id = id;
  attributes.class = [...classes, attributes.class].filter(Boolean).join(' ') || undefined;
  for (const name of TEXT_ATTRIBUTES) attributes[name] &&= plain(attributes[name]);
  // These elements cannot contain a <mark>.
  const show = ['option', 'text', 'title'].includes(tag) ? plain : marked;
  return h(tag, attributes, ...children.map(child => eachText(child, show)));
}

/** The text with each hidden character replaced by its code, for places without markup. */
export function plain(text) {
  return text.replace(HIDDEN, character => `<${code(character)}>`);
}

/** The items with a separator between them. Empty items are left out. */
export function joined(items, separator = ' · ') {
  return items.filter(Boolean).flatMap((item, index) => (index ? [separator, item] : [item]));
}

function marked(text) {
  const parts = text.split(HIDDEN);
  if (parts.length === 1) return text;
  return parts.map((part, index) => (index % 2 ? h('mark', null, code(part)) : part));
}

function code(character) {
  return 'U+' + character.codePointAt(0).toString(16).toUpperCase().padStart(4, '0');
}

function eachText(child, show) {
  if (Array.isArray(child)) return child.map(item => eachText(item, show));
  return typeof child === 'string' ? show(child) : child;
}

function isAttributes(value) {
  return value?.constructor === Object && !isValidElement(value);
}
