/** Notices that replace the page, or appear above it, when no current data is available. */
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
    h('p', null, 'For read-only access: ', h('code', null, 'picket web --look')),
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
    ' The page will reconnect automatically. ',
    others.length === 0 ? '' : `For the current status, try running picket web on ${others.join(', ')}.`,
    startupHint(),
  );
}

/** Only root can inspect the files and the disk that may prevent picketd from starting. */
export function startupHint() {
  return h(
    'p',
    null,
    'To find out why picketd does not start, such as a full disk or a bad key file, run this as root on that host: ',
    h('code', null, 'picket status'),
  );
}
