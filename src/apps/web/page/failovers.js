/** Shows each failover as a timeline: detection, fence delay, fencing, and service start. */
import { ask } from './connection.js';
import { draw, h } from './dom.js';

/** @import { EventView, FailoverView, Span } from '../../../views/web/model.ts' */

/** Events of the failovers that were expanded, by failover ID. @type {Map<string, readonly EventView[]>} */
const eventsByFailover = new Map();

/**
 * `areEarlier` is true if the latest failover is shown separately and is not in this list.
 * @param {readonly FailoverView[]} failovers
 * @param {boolean} areEarlier
 */
export function failoversPart(failovers, areEarlier) {
  return h(
    'section',
    { key: 'failovers', class: 'failovers' },
    h('h2', null, areEarlier ? 'Earlier failovers' : 'Failovers'),
    failovers.length === 0
      ? h('p', { class: 'dim' }, 'None recorded on this node.')
      : failovers.map((one) => failoverPart(one)),
  );
}

/** The latest failover, shown separately while its node is down. @param {readonly FailoverView[]} failovers */
export function failoverLine([last]) {
  return last === undefined
    ? null
    : h(
        'section',
        { key: 'last-failover', class: 'failovers', 'aria-label': 'Last failover' },
        failoverPart(last),
      );
}

/** @param {FailoverView} failover */
function linePart({ day, text, spans, open }) {
  const all = spans.reduce((sum, { ms }) => sum + ms, 0);
  return [
    h('p', null, day !== '' && h('time', null, `${day} `), text),
    h(
      'div',
      {
        class: 'line',
        role: 'img',
        'aria-label': spans.map(({ text: took }) => took).join(', '),
      },
      spans.map((span) => spanPart(span, all)),
      open && h('span', { class: 'open', key: 'open' }, '...'),
    ),
  ];
}

/** @param {FailoverView} failover */
function failoverPart(failover) {
  const { id } = failover;
  return h(
    'article',
    { key: id },
    linePart(failover),
    h(
      'details',
      {
        ontoggle: /** @param {Event} event */ (event) =>
          void loadEvents(/** @type {HTMLDetailsElement} */ (event.currentTarget), id),
      },
      h('summary', null, 'What happened'),
      h('div', { key: 'story' }, failoverEventsPart(id)),
    ),
  );
}

/** @param {Span} span @param {number} all */
function spanPart({ name, ms, text }, all) {
  // Each segment is as wide as its label, plus a proportional share of the remaining space.
  const style = { flexGrow: all === 0 ? 1 : ms / all };
  return h('span', { key: name, class: name, style, title: text }, text);
}

/** @param {HTMLDetailsElement} details @param {string} id */
async function loadEvents(details, id) {
  if (!details.open) return;
  const answered = await ask(`/story?id=${encodeURIComponent(id)}`).catch(() => undefined);
  if (answered?.status === 200) eventsByFailover.set(id, answered.body.events);
  const place = details.lastElementChild;
  if (place !== null) draw(place, failoverEventsPart(id));
}

/** @param {string} id */
function failoverEventsPart(id) {
  const events = eventsByFailover.get(id);
  if (events === undefined) return null;
  return events.length === 0
    ? h('p', { class: 'dim' }, 'This node has no events for this failover.')
    : eventRows(events);
}

/** @param {readonly EventView[]} events */
export function eventRows(events) {
  return h(
    'table',
    { class: 'events' },
    h(
      'tbody',
      null,
      events.map(({ sequence, time, name, message }) =>
        h(
          'tr',
          { key: sequence },
          h('td', null, h('time', null, time)),
          h('td', { class: 'dim' }, name),
          h('td', null, message),
        ),
      ),
    ),
  );
}
