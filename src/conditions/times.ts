/** Formats points in time as a time of day and an age. */
import { duration } from '#src/base/elapsed-time.ts';
import type { Millis } from '#src/base/ports.ts';

const DAY: Millis = 86_400_000;

/** The local time of day, with the date if it is more than a day from `now`. */
export function clockTime(at: Millis, now: Millis): string {
  const date = new Date(at);
  const time = `${two(date.getHours())}:${two(date.getMinutes())}:${two(date.getSeconds())}`;
  return Math.abs(now - at) < DAY ? time : `${day(date)} ${time}`;
}

/** Like `clockTime`, but with the date on any day except today. */
export function dayAndTime(at: Millis, now: Millis): string {
  const date = day(new Date(at));
  return date === day(new Date(now)) ? clockTime(at, at) : `${date} ${clockTime(at, at)}`;
}

/** `02:13:05 (12 s ago)`; `-` when it never happened (0). */
export function since(at: Millis, now: Millis): string {
  return at <= 0 ? '-' : `${clockTime(at, now)} (${duration(now - at)} ago)`;
}

/** `2026-11-21 02:13:05.123`, local time. */
export function stamp(at: Millis): string {
  const date = new Date(at);
  return `${day(date)} ${clockTime(at, at)}.${String(date.getMilliseconds()).padStart(3, '0')}`;
}

/** The time as C's ctime() prints it, without the newline: `Thu Jan  1 00:00:00 1970`. */
export function ctime(at: Millis): string {
  const date = new Date(at);
  const dayOfMonth = String(date.getDate()).padStart(2, ' ');
  return `${DAYS[date.getDay()]} ${MONTHS[date.getMonth()]} ${dayOfMonth} ${clockTime(at, at)} ${date.getFullYear()}`;
}

const DAYS = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat'];
const MONTHS = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec'];

function day(date: Date): string {
  return `${date.getFullYear()}-${two(date.getMonth() + 1)}-${two(date.getDate())}`;
}

function two(value: number): string {
  return String(value).padStart(2, '0');
}
