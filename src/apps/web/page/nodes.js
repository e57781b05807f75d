/** Shows the nodes side by side, each with its links and services. */
import { h } from './dom.js';

/** @import { NodeView, PageView, ServiceView } from '../../../views/web/model.ts' */
/** @import { Open } from './page.js' */

/** A service whose reason is shorter than this can share a row with other services. */
const SHORT = 20;

/** @param {PageView} view @param {Open} open */
export function nodesPart({ nodes, services }, open) {
  const unplaced = services.filter(({ node }) => !nodes.some(({ name }) => name === node));
  return [
    h(
      'section',
      { class: 'nodes', key: 'nodes', 'aria-label': 'Nodes and services' },
      nodes.map((node) =>
        nodePart(
          node,
          services.filter((one) => one.node === node.name),
          open,
        ),
      ),
    ),
    unplaced.length === 0
      ? null
      : h(
          'section',
          { class: 'sheet', key: 'homeless' },
          h('h2', null, 'Not running'),
          servicesPart(unplaced, open),
        ),
  ];
}

/** @param {NodeView} node @param {readonly ServiceView[]} services @param {Open} open */
function nodePart({ name, local, tone, state, since, why, links, fencing }, services, open) {
  // Links are expected to be down on a node that was fenced or has left.
  const isAway = tone === 'dim';
  return h(
    'article',
    { key: name, class: tone, 'aria-label': name },
    h(
      'button',
      { class: 'head', onclick: () => open.about(name) },
      h('span', { class: 'name' }, name),
      local && h('small', { class: 'dim' }, 'this node'),
      h('span', { class: `state ${tone}` }, state),
    ),
    h(
      'p',
      { class: 'facts' },
      links.map(({ name: link, up, text }) =>
        h(
          'span',
          { key: link, class: `${up ? 'good' : isAway ? 'dim' : 'bad'} dot`, title: text },
          `${link}${up ? '' : ' down'}`,
        ),
      ),
      fencing.text === '' ? null : h('span', { key: ' fencing', class: `${fencing.tone} dot` }, fencing.text),
    ),
    why === ''
      ? null
      : h('p', { class: 'why' }, `${tone === 'good' || since === '' ? '' : `since ${since}: `}${why}`),
    servicesPart(services, open),
  );
}

/** @param {readonly ServiceView[]} services @param {Open} open */
function servicesPart(services, open) {
  if (services.length === 0) return h('p', { class: 'dim' }, 'No services.');
  return h(
    'ul',
    { class: 'services' },
    services.map((service) => servicePart(service, open)),
  );
}

/** @param {ServiceView} service @param {Open} open */
function servicePart({ id, tone, state, owner, why, percent }, open) {
  const [kind, name = ''] = /** @type {[string, string?]} */ (id.split(/:(.*)/s));
  const isCalm = tone === 'good' && state === 'started';
  return h(
    'li',
    { key: id, class: `${tone} ${why.length < SHORT || isCalm ? 'short' : ''}` },
    h(
      'button',
      { onclick: () => open.about(id), title: isCalm ? `${id} is started` : '' },
      h('span', { class: 'id' }, h('small', null, `${kind}:`), name),
      isCalm ? h('span', { class: 'unseen' }, state) : h('span', { class: `state ${tone}` }, state),
      percent !== undefined && h('span', null, owner),
      why === '' || isCalm ? null : h('span', { class: 'why' }, why),
      percent === undefined
        ? null
        : h(
            'progress',
            percent === null
              ? { max: 100, 'aria-label': 'migration' }
              : { max: 100, value: percent, 'aria-label': 'migration' },
          ),
    ),
  );
}
