/** Renders text that contains commands. A click runs a command if the page supports it, and copies it otherwise. */
import { h } from './dom.js';

/** @import { Command, RichText } from '../../../views/web/model.ts' */
/** @import { CommandSender } from './commands.js' */

/** @param {RichText} text @param {CommandSender} sender */
export function richTextPart(text, sender) {
  return text.map((part) => (typeof part === 'string' ? part : commandPart(part, sender)));
}

/** @param {Command} command @param {CommandSender} sender */
function commandPart(command, sender) {
  const { line, on, given } = command;
  if (given && sender.may()) {
    return h(
      'button',
      { class: 'command', title: 'Run this command', onclick: () => sender.give(command) },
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
