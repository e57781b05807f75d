/** Sends commands, and shows a confirmation dialog when the server requires one. */
import { ask } from './connection.js';
import { draw, h } from './dom.js';

/** @import { SessionView } from '../../../views/web/model.ts' */

/**
 * @typedef {{ line: string, words: readonly string[] }} Line
 * @typedef {{ may(): boolean, give(command: Line): void }} CommandSender
 */

/** @param {() => SessionView | undefined} session @returns {CommandSender} */
export function createCommandSender(session) {
  const dialog = /** @type {HTMLDialogElement} */ (document.getElementById('question'));

  /** @param {Line} command @param {string} [answer] @returns {Promise<void>} */
  async function give(command, answer) {
    const body = answer === undefined ? { words: command.words } : { words: command.words, answer };
    const answered = await ask('/orders', body).catch(() => undefined);
    if (answered === undefined) return showMessage(command, 'picket-web is not responding; try again later');
    if (answered.status !== 200) return showMessage(command, answered.body.detail);
    const { question } = answered.body;
    // The result appears on the page.
    if (question === null) for (const open of document.querySelectorAll('dialog')) open.close();
    else showQuestion(command, question.text, question.name);
  }

  /** @param {Line} command @param {string} text @param {string} name */
  function showQuestion(command, text, name) {
    const input =
      name === ''
        ? null
        : h(
            'label',
            null,
            "Type the node's name to continue",
            h('input', {
              key: 'name',
              name: 'answer',
              autocomplete: 'off',
              autocapitalize: 'off',
              spellcheck: 'false',
              required: true,
            }),
          );
    show(command, text, input, name === '' ? '' : 'danger');
  }

  /** @param {Line} command @param {string} text */
  function showMessage(command, text) {
    show(command, text, undefined, '');
  }

  /**
   * `input` is undefined if the dialog only shows a message.
   *
   * @param {Line} command
   * @param {string} text
   * @param {ReturnType<typeof h> | null | undefined} input
   * @param {string} kind
   */
  function show(command, text, input, kind) {
    const go = /** @param {SubmitEvent} event */ (event) => {
      event.preventDefault();
      const form = /** @type {HTMLFormElement} */ (event.target);
      const answer = new FormData(form).get('answer');
      void give(command, answer === null ? 'yes' : String(answer));
    };
    draw(
      dialog,
      h(
        'form',
        { onsubmit: go, key: `${command.line}${input === undefined}` },
        h('h2', { id: 'question-title' }, h('code', null, command.line)),
        ...text.split('\n').map((line) => h('p', null, line)),
        input,
        h(
          'p',
          { class: 'buttons' },
          h(
            'button',
            { type: 'button', onclick: () => dialog.close() },
            input === undefined ? 'Close' : 'Cancel',
          ),
          input === undefined ? null : h('button', { type: 'submit', class: `go ${kind}` }, 'Continue'),
        ),
      ),
    );
    if (!dialog.open) dialog.showModal();
  }

  return {
    may: () => session()?.right === 'command',
    give: (command) => void give(command),
  };
}
