// Sizes, durations and times as text. Times are in the browser's zone, and name it.

export const SECOND = 1000;
export const MINUTE = 60 * SECOND;
export const HOUR = 60 * MINUTE;
export const DAY = 24 * HOUR;

const MONTHS = 'Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec'.split(' ');
const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

/** Names of zones by their offset. Asking Intl is too slow to do it for each time. */
const zones = new Map();

/** Milliseconds since 1970, from a time of the API or from a number. */
export const millis = time => new Date(time).getTime();

const two = number => String(number).padStart(2, '0');

export function bytes(size) {
  let unit = 0;
  for (; size >= 1024 && unit < UNITS.length - 1; unit++) size /= 1024;
  return `${size < 100 ? Number(size.toFixed(1)) : Math.round(size)} ${UNITS[unit]}`;
}

/** "1 point", "12,000 points". */
export function count(number, singular, plural = singular + 's') {
  return `${String(number).replace(/\B(?=(\d{3})+$)/g, ',')} ${number === 1 ? singular : plural}`;
}

/** "4 s", "32 min", "5 h 32 min", "3 d". */
export function duration(span) {
  const whole = unit => Math.floor(Math.max(0, span) / unit);
  if (span < 2 * MINUTE) return `${whole(SECOND)} s`;
  if (span < HOUR) return `${whole(MINUTE)} min`;
  if (span < 10 * HOUR && whole(MINUTE) % 60) return `${whole(HOUR)} h ${whole(MINUTE) % 60} min`;
  if (span < 2 * DAY) return `${whole(HOUR)} h`;
  return `${whole(DAY)} d`;
}

/** "CET", or "GMT+9" if the zone has no short name. */
export function zone(time) {
  const at = new Date(time);
  const offset = at.getTimezoneOffset();
  if (!zones.has(offset)) {
    const parts = new Intl.DateTimeFormat('en-GB', { timeZoneName: 'short' }).formatToParts(at);
    zones.set(offset, parts.find(part => part.type === 'timeZoneName').value);
  }
  return zones.get(offset);
}

/** "14:32:10". The caller must name the zone. */
export function clock(time) {
  const at = new Date(time);
  return [at.getHours(), at.getMinutes(), at.getSeconds()].map(two).join(':');
}

/** "12 Jan". */
export function day(time) {
  const at = new Date(time);
  return `${at.getDate()} ${MONTHS[at.getMonth()]}`;
}

/** "12 Jan 2027". */
export const date = time => `${day(time)} ${new Date(time).getFullYear()}`;

/** "12 Jan 2027, 14:32:10 CET". */
export const full = time => `${date(time)}, ${clock(time)} ${zone(time)}`;

/** Like full, but without the date if it is that of now. */
export function moment(time, now) {
  return date(time) === date(now) ? `${clock(time)} ${zone(time)}` : full(time);
}

/** Like moment, but without seconds. */
export const minute = (time, now) => moment(time, now).replace(/:\d\d /, ' ');

/** "2027-01-12 14:32:10", as typed into a field. */
export function typed(time) {
  const at = new Date(time);
  return `${at.getFullYear()}-${two(at.getMonth() + 1)}-${two(at.getDate())} ${clock(time)}`;
}

/** "a, b and 3 more". */
export function names(all, shownMax = 3) {
  if (all.length > shownMax) {
    return `${all.slice(0, shownMax - 1).join(', ')} and ${all.length - shownMax + 1} more`;
  }
  return all.length < 2 ? all.join('') : `${all.slice(0, -1).join(', ')} and ${all.at(-1)}`;
}

export const capital = text => text.charAt(0).toUpperCase() + text.slice(1);
