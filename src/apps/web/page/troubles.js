/** Shows problems and waits with their remedies, and the commands issued from this page. */
import { h } from './dom.js';
import { richTextPart } from './rich-text.js';

/** @import { OrderView, Trouble, RichText } from '../../../views/web/model.ts' */
/** @import { CommandSender } from './commands.js' */

/** @param {readonly Trouble[]} troubles @param {CommandSender} sender */
export function troublesPart(troubles, sender) {
  if (troubles.length === 0) return null;
  return h(
    'section',
    { key: 'troubles', 'aria-label': 'Problems and waits' },
    h(
      'ul',
      { class: 'troubles' },
      troubles.map((one) => troublePart(one, sender)),
    ),
  );
}

/** @param {Trouble} trouble @param {CommandSender} sender */
function troublePart({ key, tone, what, also, since, until, ways }, sender) {
  const times = [since === '' ? '' : `since ${since}`, until];
  return h(
    'li',
    { key, class: tone },
    h('p', null, whatPart(what, sender)),
    also === '' ? null : h('p', null, `Also affects ${also}`),
    times.some((time) => time !== '') &&
      h('p', { class: 'dim' }, times.filter((time) => time !== '').join(' · ')),
    ways.length === 0
      ? null
      : h(
          'dl',
          null,
          ways.map(({ title, text }) =>
            h('div', null, h('dt', null, title), h('dd', null, richTextPart(text, sender))),
          ),
        ),
  );
}

/**
 * Only the first clause is bold, which is easier to scan than three bold lines.
 * @param {RichText} text
 * @param {CommandSender} sender
 */
function whatPart([first = '', ...rest], sender) {
  if (typeof first !== 'string') return richTextPart([first, ...rest], sender);
  const end = first.search(/[;.] |$/);
  return [
    h('strong', { class: 'what' }, first.slice(0, end)),
    ...richTextPart([first.slice(end), ...rest], sender),
  ];
}

/** @param {readonly OrderView[]} orders @param {CommandSender} sender */
export function ordersPart(orders, sender) {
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
        h('span', { class: 'said' }, text.length === 0 ? 'in progress ...' : richTextPart(text, sender)),
      ),
    ),
  );
}
