/** What stands in the place of the page, or above it, when there is nothing new to show. */
import { h } from './dom.js';

/** @import { Live } from '../../../views/web/model.ts' */

/** @param {string} why */
export function noLink(why) {
  return h(
    'main',
    { class: 'message' },
    h('h1', null, 'Picket'),
    h('p', null, why),
    h('pre', null, 'picket web'),
    h('p', null, 'For looking only: ', h('code', null, 'picket web --look')),
  );
}

/** @param {Live | undefined} live */
export function gone(live) {
  const node = live?.view?.node;
  const others = live?.view?.nodes.filter(({ name }) => name !== node).map(({ name }) => name) ?? [];
  return h(
    'div',
    { class: 'banner bad', key: 'gone' },
    h('strong', null, `No connection to ${node === undefined ? 'picket-web' : `picket-web on ${node}`}.`),
    ' The page goes on by itself when it is back. ',
    others.length === 0 ? '' : `${others.join(', ')} may know more: type picket web there.`,
    askTheHost(),
  );
}

/** Only root sees the files and the disk that keep picketd from starting. */
export function askTheHost() {
  return h(
    'p',
    null,
    'What keeps picketd from starting, such as a full disk or its key file, root is told on that host by ',
    h('code', null, 'picket status'),
  );
}
