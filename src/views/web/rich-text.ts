/** Splits a text at its commands, so that the page can make each command clickable. */
import { oneLine } from '#src/base/safe-text.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine, conditionText, type Step } from '#src/conditions/step.ts';
import type { ChoiceView, Command, RichText } from './model.ts';
import { isDangerous, readOrder } from './orders.ts';

/** Commands that do not occur in the text are appended. */
export function richTextOf(text: string, steps: readonly Step[] = []): RichText {
  let parts: RichText = [oneLine(text)];
  const unnamed: Command[] = [];
  for (const step of steps) {
    const command = commandOf(step);
    const cut = parts.flatMap((part) => (typeof part === 'string' ? cutAt(part, command) : [part]));
    if (cut.length > parts.length) parts = cut;
    else if (!parts.some((part) => typeof part !== 'string' && part.line === command.line))
      unnamed.push(command);
  }
  return [...parts, ...unnamed].filter((part) => part !== '');
}

export function commandOf(step: Step): Command {
  const { on, condition, command } = step;
  const order = readOrder(command);
  return {
    line: commandLine(step),
    words: command,
    ...(on !== undefined && { on }),
    ...(condition !== undefined && { condition: conditionText(condition) }),
    given: order !== undefined,
    ...(isDangerous(order) && { dangerous: true }),
  };
}

/** A button that runs `picket` with these arguments. */
export function choice(label: string, ...args: readonly string[]): ChoiceView {
  return { label, ...commandOf(picket(...args)) };
}

/** Splits at each complete occurrence of the command: `picket enable web` must not match `picket enable web2`. */
function cutAt(text: string, command: Command): RichText {
  const { line } = command;
  const parts: (string | Command)[] = [];
  let begin = 0;
  for (let at = text.indexOf(line); at >= 0; at = text.indexOf(line, at + line.length)) {
    const end = at + line.length;
    if (/^[\w:./-]*\w/.test(text.slice(end))) continue;
    parts.push(text.slice(begin, at), command);
    begin = end;
  }
  return [...parts, text.slice(begin)];
}
