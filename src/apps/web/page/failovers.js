/** Each failover as a line of time: how long it took to notice, to wait, to fence, to start. */
import { ask } from './connection.js';
import { draw, h } from './dom.js';

/** @import { EventView, FailoverView, Span } from '../../../views/web/model.ts' */

/** Stories that were opened, by the failover's id. @type {Map<string, readonly EventView[]>} */
const stories = new Map();

/** `areEarlier`: the last one stands by itself. @param {readonly FailoverView[]} failovers @param {boolean} areEarlier */
export function failoversPart(failovers, areEarlier) {
  return h(
    'section',
    { key: 'failovers', class: 'failovers' },
    h('h2', null, areEarlier ? 'Earlier failovers' : 'Failovers'),
    failovers.length === 0
      ? h('p', { class: 'dim' }, 'None that this node knows of.')
      : failovers.map((one) => failoverPart(one)),
  );
}

/** The last one by itself, while its node is away. @param {readonly FailoverView[]} failovers */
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
          void tellStory(/** @type {HTMLDetailsElement} */ (event.currentTarget), id),
      },
      h('summary', null, 'What happened'),
      h('div', { key: 'story' }, storyPart(id)),
    ),
  );
}

/** @param {Span} span @param {number} all */
function spanPart({ name, ms, text }, all) {
  // Each has the width of its words, and its share of the rest.
  const style = { flexGrow: all === 0 ? 1 : ms / all };
  return h('span', { key: name, class: name, style, title: text }, text);
}

/** @param {HTMLDetailsElement} details @param {string} id */
async function tellStory(details, id) {
  if (!details.open) return;
  const answered = await ask(`/story?id=${encodeURIComponent(id)}`).catch(() => undefined);
  if (answered?.status === 200) stories.set(id, answered.body.events);
  const place = details.lastElementChild;
  if (place !== null) draw(place, storyPart(id));
}

/** @param {string} id */
function storyPart(id) {
  const events = stories.get(id);
  if (events === undefined) return null;
  return events.length === 0
    ? h('p', { class: 'dim' }, 'This node has kept no events of it.')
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
