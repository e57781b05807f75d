/** The details panel of a service or node: the reason for its state, the available actions, and the eligible nodes. */
import { ask } from './connection.js';
import { draw, h } from './dom.js';
import { richTextPart } from './rich-text.js';

/** @import { AboutView, Live } from '../../../views/web/model.ts' */
/** @import { CommandSender } from './commands.js' */

/** @param {CommandSender} sender */
export function createPanel(sender) {
  const dialog = /** @type {HTMLDialogElement} */ (document.getElementById('panel'));
  let name = '';
  /** The last known state of the selected service or node. The details are reloaded only when it changes. */
  let known = '';

  dialog.addEventListener('click', (event) => {
    if (event.target === dialog) dialog.close();
  });

  async function load() {
    const asked = name;
    const answered = await ask(`/about?name=${encodeURIComponent(asked)}`).catch(() => undefined);
    if (asked !== name) return;
    const close = () => dialog.close();
    if (answered?.status === 200) draw(dialog, aboutPart(answered.body, sender, close));
    else
      draw(dialog, title(name, close), h('p', null, answered?.body.detail ?? 'picket-web is not responding'));
  }

  return {
    /** @param {string} wanted */
    open(wanted) {
      name = wanted;
      draw(
        dialog,
        title(name, () => dialog.close()),
        h('p', { class: 'dim' }, 'Loading ...'),
      );
      if (!dialog.open) dialog.showModal();
      void load();
    },
    /** @param {Live} live */
    refresh({ view }) {
      const now = JSON.stringify([
        view?.services.find(({ id }) => id === name)?.state,
        view?.nodes.find((node) => node.name === name)?.state,
      ]);
      const hasChanged = now !== known;
      known = now;
      if (dialog.open && hasChanged) void load();
    },
  };
}

/** @param {string} name @param {() => void} close */
function title(name, close) {
  return h(
    'div',
    { class: 'title', key: 'title' },
    h('h2', { id: 'panel-title' }, name),
    h('button', { onclick: close, 'aria-label': 'Close' }, '✕'),
  );
}

/** @param {AboutView} about @param {CommandSender} sender @param {() => void} close */
function aboutPart({ name, is, because, next, known, rules, places, choices }, sender, close) {
  return [
    title(name, close),
    h('p', { class: 'what' }, `${name} ${is}${because === '' ? '' : `: ${because}`}`),
    next.length > 0 && [
      h('h3', null, 'Next'),
      h(
        'ul',
        { class: 'next' },
        next.map((way) => h('li', null, richTextPart(way, sender))),
      ),
    ],
    sender.may() &&
      choices.length > 0 &&
      h(
        'div',
        { class: 'choices', key: 'choices' },
        choices.map(({ label, line, words }) =>
          h('button', { key: line, title: line, onclick: () => sender.give({ line, words }) }, label),
        ),
      ),
    places.length > 0 && [
      h('h3', null, 'Eligible nodes'),
      rules.map((rule) => h('p', { class: 'dim' }, rule)),
      h(
        'table',
        null,
        h(
          'tbody',
          null,
          places.map(({ node, eligible, why }) =>
            h(
              'tr',
              null,
              h('th', { scope: 'row' }, node),
              h('td', { class: eligible ? 'good' : 'bad' }, eligible ? 'yes' : 'no'),
              h('td', null, why),
            ),
          ),
        ),
      ),
    ],
    known.length > 0 && [
      h('h3', null, 'History'),
      h(
        'table',
        { class: 'events' },
        h(
          'tbody',
          null,
          known.map(({ time, text }) =>
            h('tr', null, h('td', null, h('time', null, time)), h('td', null, text)),
          ),
        ),
      ),
    ],
  ];
}
