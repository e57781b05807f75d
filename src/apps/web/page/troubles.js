/** Shows problems and waits with their remedies, and the commands issued from this page. */
import { h } from './dom.js';
import { wordsPart } from './words.js';

/** @import { OrderView, Trouble, Words } from '../../../views/web/model.ts' */
/** @import { Desk } from './desk.js' */

/** @param {readonly Trouble[]} troubles @param {Desk} desk */
export function troublesPart(troubles, desk) {
  if (troubles.length === 0) return null;
  return h(
    'section',
    { key: 'troubles', 'aria-label': 'Problems and waits' },
    h(
      'ul',
      { class: 'troubles' },
      troubles.map((one) => troublePart(one, desk)),
    ),
  );
}

/** @param {Trouble} trouble @param {Desk} desk */
function troublePart({ key, tone, what, also, since, until, ways }, desk) {
  const times = [since === '' ? '' : `since ${since}`, until];
  return h(
    'li',
    { key, class: tone },
    h('p', null, whatPart(what, desk)),
    also === '' ? null : h('p', null, `Also affects ${also}`),
    times.some((time) => time !== '') &&
      h('p', { class: 'dim' }, times.filter((time) => time !== '').join(' · ')),
    ways.length === 0
      ? null
      : h(
          'dl',
          null,
          ways.map(({ title, text }) =>
            h('div', null, h('dt', null, title), h('dd', null, wordsPart(text, desk))),
          ),
        ),
  );
}

/**
 * Only the first clause is bold, which is easier to scan than three bold lines.
 * @param {Words} words
 * @param {Desk} desk
 */
function whatPart([first = '', ...rest], desk) {
  if (typeof first !== 'string') return wordsPart([first, ...rest], desk);
  const end = first.search(/[;.] |$/);
  return [
    h('strong', { class: 'what' }, first.slice(0, end)),
    ...wordsPart([first.slice(end), ...rest], desk),
  ];
}

/** @param {readonly OrderView[]} orders @param {Desk} desk */
export function ordersPart(orders, desk) {
  if (orders.length === 0) return null;
  return h(
    'ul',
    { class: 'orders', key: 'orders', 'aria-label': 'Commands' },
    orders.map(({ id, line, who, state, text }) =>
      h(
        'li',
        { key: id, class: state },
        h('span', { class: 'mark', role: 'img', 'aria-label': state }),
        h('code', null, line),
        h('span', { class: 'dim' }, who),
        h('span', { class: 'said' }, text.length === 0 ? 'in progress ...' : wordsPart(text, desk)),
      ),
    ),
  );
}
