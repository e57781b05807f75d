/** The whole page from top to bottom: what is wrong and what helps, what runs where, then what has been. */
import { h } from './dom.js';
import { drbdPart, examPart, whatIfPart } from './exam.js';
import { failoverLine, failoversPart } from './failovers.js';
import { nodesPart } from './nodes.js';
import { askTheHost } from './notices.js';
import { disksPart, eventsPart, tablePart } from './tables.js';
import { ordersPart, troublesPart } from './troubles.js';
import { wordsPart } from './words.js';

/** @import { Live, PageView, SessionView } from '../../../views/web/model.ts' */
/** @import { Desk } from './desk.js' */

/** @typedef {{ desk: Desk, session: SessionView, about: (name: string) => void, show: () => void }} Open */

/** @param {Live} live @param {Open} open @param {boolean} connected */
export function pagePart({ problem, view, orders, events }, open, connected) {
  const silent =
    problem === null || !connected
      ? null
      : h(
          'div',
          { class: 'banner bad', key: 'silent' },
          h('p', null, wordsPart(problem, open.desk)),
          askTheHost(),
          h(
            'p',
            null,
            'The page goes on by itself when picketd answers again.',
            view === null ? '' : ` What follows is from ${view.clock}.`,
          ),
        );
  if (view === null) return [silent ?? h('p', { class: 'message' }, 'Asking picketd ...')];
  const isOld = !connected || problem !== null;
  return [
    header(view, open),
    silent,
    h(
      'main',
      { key: 'main', class: isOld ? 'old' : '' },
      isOld ? null : verdict(view),
      ordersPart(orders, open.desk),
      troublesPart(view.troubles, open.desk),
      view.away && failoverLine(view.failovers),
      nodesPart(view, open),
      h(
        'div',
        { class: 'below', key: 'below' },
        failoversPart(view.away ? view.failovers.slice(1) : view.failovers, view.away),
        h(
          'section',
          { key: 'storage' },
          h('h2', null, 'Storage'),
          disksPart(view.disks),
          drbdPart(),
          tablePart(
            view.lockspaces,
            'No lockspaces: no file system or volume group is used by several nodes.',
          ),
        ),
        clusterPart(view, open),
        examPart(open.desk, open.show),
        h('section', { key: 'fencing' }, h('h2', null, 'Fencing'), tablePart(view.fencing, 'Not known.')),
        h('section', { key: 'fences' }, h('h2', null, 'Last fences'), tablePart(view.fences, 'None.')),
        whatIfPart(open.desk, open.show),
        eventsPart(events),
      ),
    ),
  ];
}

/** @param {PageView} view @param {Open} open */
function header(view, { desk, session }) {
  const { cluster, node, clock } = view;
  const right = desk.may() ? '' : `, for looking only until ${session.until}`;
  return h(
    'header',
    { key: 'header' },
    h('h1', null, cluster),
    h('p', { class: 'dim' }, `seen by ${node} at ${clock}${right}`),
  );
}

/** The cluster as a whole. @param {PageView} view @param {Open} open */
function clusterPart({ about, locked, maintenance }, { desk }) {
  /** @param {string} label @param {string[]} words */
  const button = (label, ...words) =>
    h('button', { key: label, onclick: () => desk.give({ line: words.join(' '), words }) }, label);
  return h(
    'section',
    { key: 'cluster' },
    h('h2', null, 'Cluster'),
    h('p', null, about),
    desk.may() &&
      h(
        'div',
        { class: 'buttons' },
        locked ? button('End lock', 'picket', 'unlock') : button('Lock', 'picket', 'lock'),
        maintenance
          ? button('End maintenance', 'picket', 'maintenance', 'off')
          : button('Maintenance', 'picket', 'maintenance', 'on'),
      ),
  );
}

/** @param {PageView} view */
function verdict({ tone, verdict: word, reasons }) {
  return h(
    'div',
    { class: `verdict ${tone}`, key: 'verdict' },
    h('strong', null, word),
    h('span', null, reasons.join('; ')),
  );
}

/**
 * What a screen reader says when it changes; without times, which change each second.
 *
 * @param {Live | undefined} live
 * @param {boolean} connected
 */
export function spokenOf(live, connected) {
  if (!connected) return 'No connection';
  if (live?.problem) return 'picketd does not answer';
  if (!live?.view) return '';
  return `${live.view.verdict}: ${live.view.reasons[0] ?? ''}`.replaceAll(/ \([^)]*\)|\d\d:\d\d:\d\d/g, '');
}
