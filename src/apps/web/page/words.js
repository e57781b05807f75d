/** Renders text that contains commands. A click runs a command if the page supports it, and copies it otherwise. */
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
      { class: 'command', title: 'Run this command', onclick: () => desk.give(command) },
      line,
    );
  }
  const where = on === undefined ? 'in a terminal' : `in a terminal on ${on}`;
  const copy = /** @param {MouseEvent} event */ (event) => {
    const button = /** @type {HTMLElement} */ (event.currentTarget);
    void navigator.clipboard?.writeText(line).then(() => button.setAttribute('data-copied', ''));
  };
  return h(
    'button',
    { class: 'command copied', title: `Click to copy, then run it ${where}`, onclick: copy },
    line,
  );
}
