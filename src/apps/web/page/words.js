/** Texts with commands in them: one that the page can give is a button, any other is copied by a click. */
import { h } from './dom.js';

/** @import { Command, Words } from '../../../views/web/model.ts' */
/** @import { Desk } from './desk.js' */

/** @param {Words} words @param {Desk} desk */
export function wordsPart(words, desk) {
  return words.map((part) => (typeof part === 'string' ? part : commandPart(part, desk)));
}

/** @param {Command} command @param {Desk} desk */
function commandPart(command, desk) {
  const { line, on, given } = command;
  if (given && desk.may()) {
    return h(
      'button',
      { class: 'command', title: 'Do it from here', onclick: () => desk.give(command) },
      line,
    );
  }
  const where = on === undefined ? 'at a terminal' : `at a terminal of ${on}`;
  const copy = /** @param {MouseEvent} event */ (event) => {
    const button = /** @type {HTMLElement} */ (event.currentTarget);
    void navigator.clipboard?.writeText(line).then(() => button.setAttribute('data-copied', ''));
  };
  return h(
    'button',
    { class: 'command copied', title: `To be typed ${where}: a click copies it`, onclick: copy },
    line,
  );
}
