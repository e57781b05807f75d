/** The tables of `picket status --all`, degraded disks, and recent events. */
import { h } from './dom.js';
import { eventRows } from './failovers.js';

/** @import { DiskView, EventView, Table } from '../../../views/web/model.ts' */

/** @param {Table} table @param {string} none */
export function tablePart({ head, rows }, none) {
  if (rows.length === 0) return h('p', { class: 'dim' }, none);
  return h(
    'div',
    { class: 'scroll', tabindex: 0, role: 'group' },
    h(
      'table',
      null,
      h(
        'thead',
        null,
        h(
          'tr',
          null,
          head.map((title) => h('th', { scope: 'col' }, title)),
        ),
      ),
      h(
        'tbody',
        null,
        rows.map((row) =>
          h(
            'tr',
            null,
            row.map(({ text, tone }) => h('td', { class: tone }, text)),
          ),
        ),
      ),
    ),
  );
}

/** @param {readonly DiskView[]} disks */
export function disksPart(disks) {
  return disks.map(({ service, resource, why, percent }) =>
    h(
      'div',
      { class: 'disk', key: `${service} ${resource}` },
      h('p', null, h('strong', null, resource), ` of ${service}: ${why}`),
      percent !== null && h('progress', { max: 100, value: percent, 'aria-label': `resync of ${resource}` }),
    ),
  );
}

/** @param {readonly EventView[]} events */
export function eventsPart(events) {
  return h(
    'section',
    { key: 'events', class: 'wide' },
    h('h2', null, 'Events'),
    events.length === 0
      ? h('p', { class: 'dim' }, 'None yet.')
      : h('div', { class: 'scroll tall', tabindex: 0, role: 'group' }, eventRows(events)),
  );
}
