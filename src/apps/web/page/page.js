/** The page layout, from top to bottom: problems and remedies, nodes and services, then history. */

import { doctorPart, drbdPart, whatIfPart } from './doctor.js';
import { h } from './dom.js';
import { failoverLine, failoversPart } from './failovers.js';
import { nodesPart } from './nodes.js';
import { startupHint } from './notices.js';
import { richTextPart } from './rich-text.js';
import { disksPart, eventsPart, tablePart } from './tables.js';
import { ordersPart, troublesPart } from './troubles.js';

/** @import { Live, PageView, SessionView } from '../../../views/web/model.ts' */
/** @import { CommandSender } from './commands.js' */

/** @typedef {{ sender: CommandSender, session: SessionView, about: (name: string) => void, show: () => void }} Open */

/** @param {Live} live @param {Open} open @param {boolean} connected */
export function pagePart({ problem, view, orders, events }, open, connected) {
  const silent =
    problem === null || !connected
      ? null
      : h(
          'div',
          { class: 'banner bad', key: 'silent' },
          h('p', null, richTextPart(problem, open.sender)),
          startupHint(),
          h(
            'p',
            null,
            'The page will update automatically when picketd responds again.',
            view === null ? '' : ` The data below is from ${view.clock}.`,
          ),
        );
  if (view === null) return [silent ?? h('p', { class: 'message' }, 'Connecting to picketd ...')];
  const isOld = !connected || problem !== null;
  return [
    header(view, open),
    silent,
    h(
      'main',
      { key: 'main', class: isOld ? 'old' : '' },
      isOld ? null : verdict(view),
      ordersPart(orders, open.sender),
      troublesPart(view.troubles, open.sender),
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
        doctorPart(open.sender, open.show),
        h('section', { key: 'fencing' }, h('h2', null, 'Fencing'), tablePart(view.fencing, 'Unknown.')),
        h('section', { key: 'fences' }, h('h2', null, 'Recent fences'), tablePart(view.fences, 'None.')),
        whatIfPart(open.sender, open.show),
        eventsPart(events),
      ),
    ),
  ];
}

/** @param {PageView} view @param {Open} open */
function header(view, { sender, session }) {
  const { cluster, node, clock } = view;
  const right = sender.may() ? '' : `, read-only access until ${session.until}`;
  return h(
    'header',
    { key: 'header' },
    h('h1', null, cluster),
    h('p', { class: 'dim' }, `reported by ${node} at ${clock}${right}`),
  );
}

/** Cluster-wide information and actions. @param {PageView} view @param {Open} open */
function clusterPart({ about, locked, maintenance }, { sender }) {
  /** @param {string} label @param {string[]} words */
  const button = (label, ...words) =>
    h('button', { key: label, onclick: () => sender.give({ line: words.join(' '), words }) }, label);
  return h(
    'section',
    { key: 'cluster' },
    h('h2', null, 'Cluster'),
    h('p', null, about),
    sender.may() &&
      h(
        'div',
        { class: 'buttons' },
        locked ? button('Unlock', 'picket', 'unlock') : button('Lock', 'picket', 'lock'),
        maintenance
          ? button('End maintenance', 'picket', 'maintenance', 'off')
          : button('Maintenance', 'picket', 'maintenance', 'on'),
      ),
  );
}

/** @param {PageView} view */
function verdict({ tone, verdict: label, reasons }) {
  return h(
    'div',
    { class: `verdict ${tone}`, key: 'verdict' },
    h('strong', null, label),
    h('span', null, reasons.join('; ')),
  );
}

/**
 * The text that a screen reader announces when it changes. Times are omitted because they change every second.
 *
 * @param {Live | undefined} live
 * @param {boolean} connected
 */
export function spokenOf(live, connected) {
  if (!connected) return 'No connection';
  if (live?.problem) return 'picketd is not responding';
  if (!live?.view) return '';
  return `${live.view.verdict}: ${live.view.reasons[0] ?? ''}`.replaceAll(/ \([^)]*\)|\d\d:\d\d:\d\d/g, '');
}
