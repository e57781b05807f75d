/** `picket status --watch`: redraws the status periodically. On a terminal, the text can be scrolled. */
import { emitKeypressEvents } from 'node:readline';
import { stripVTControlCharacters } from 'node:util';
import { type Clock, type Millis, pause } from '#src/base/ports.ts';
import { escapeControls } from '#src/base/safe-text.ts';
import { print } from '../shared/terminal.ts';

const REDRAW_MS: Millis = 1_000;
/** The terminal is restored before these signals terminate the command. */
const EXIT_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
/** Switches to the alternate screen, hides the cursor and disables line wrapping. */
const ENTER = '\x1b[?1049h\x1b[?25l\x1b[?7l';
const LEAVE = '\x1b[?7h\x1b[?25h\x1b[?1049l';

/** Called again when the terminal is resized. */
export type Render = () => string;

/** Never returns. `query` must not reject. With `lines`, each result is printed as a line, even on a terminal. */
export async function watchText(query: () => Promise<Render>, clock: Clock, lines: boolean): Promise<never> {
  const show =
    process.stdout.isTTY && !lines
      ? openScreen()
      : (render: Render): void => print(lines ? render() : `${render()}\n`);
  for (;;) {
    show(await query());
    await pause(clock, REDRAW_MS);
  }
}

function openScreen(): (render: Render) => void {
  const { stdin, stdout } = process;
  let current: Render = () => '';
  let top = 0;
  const draw = (): void => {
    const frame = frameOf(current().split('\n'), top, stdout.rows);
    top = frame.top;
    // Overwriting each line and clearing only the remainder avoids flicker.
    const lines = frame.lines.map((line) => withClear(escapeControls(line), stdout.columns)).join('\r\n');
    stdout.write(`\x1b[H${lines}${frame.lines.length < stdout.rows ? '\r\n\x1b[J' : ''}`);
  };
  const enter = (): void => {
    if (stdin.isTTY) stdin.setRawMode(true);
    stdout.write(ENTER);
  };
  const leave = (): void => {
    stdout.write(LEAVE);
    if (stdin.isTTY) stdin.setRawMode(false);
  };
  const terminate = (signal: NodeJS.Signals): void => {
    process.off('exit', leave);
    leave();
    // Re-raise the signal so that the parent process sees how the command terminated.
    process.removeAllListeners(signal);
    process.kill(process.pid, signal);
  };
  for (const signal of EXIT_SIGNALS) process.on(signal, terminate);
  process.on('exit', leave);
  process.on('SIGCONT', () => {
    enter();
    draw();
  });
  stdout.on('resize', draw);
  if (stdin.isTTY) {
    emitKeypressEvents(stdin);
    stdin.on('keypress', (_text: string | undefined, { name = '', ctrl = false }: Key) => {
      if (ctrl && name === 'c') return terminate('SIGINT');
      if (ctrl && name === 'z') {
        leave();
        process.kill(process.pid, 'SIGTSTP');
        return;
      }
      if (name === 'q') process.exit(0);
      top += step(name, stdout.rows);
      draw();
    });
  }
  enter();
  return (render) => {
    current = render;
    draw();
  };
}

/** Clears to the end of the line, unless the line is full: clearing would then erase its last character. */
function withClear(line: string, columns: number): string {
  return stripVTControlCharacters(line).length < columns ? `${line}\x1b[K` : line;
}

interface Key {
  readonly name?: string;
  readonly ctrl?: boolean;
}

/** The number of lines that a key scrolls. frameOf clamps the result. */
export function step(key: string, rows: number): number {
  const page = Math.max(1, rows - 2);
  const steps: Readonly<Record<string, number>> = {
    up: -1,
    k: -1,
    down: 1,
    j: 1,
    return: 1,
    pageup: -page,
    b: -page,
    pagedown: page,
    space: page,
    home: Number.NEGATIVE_INFINITY,
    end: Number.POSITIVE_INFINITY,
  };
  return steps[key] ?? 0;
}

/** The lines that fit on the screen, starting at `top`. If the text is longer, the last row shows the position. */
export function frameOf(
  lines: readonly string[],
  top: number,
  rows: number,
): { readonly top: number; readonly lines: readonly string[] } {
  if (lines.length <= rows) return { top: 0, lines };
  const room = Math.max(1, rows - 1);
  const first = Math.min(Math.max(0, top), lines.length - room);
  const shown = lines.slice(first, first + room);
  const where = `lines ${first + 1} to ${first + shown.length} of ${lines.length}; scroll with the arrow and page keys, quit with q`;
  return { top: first, lines: rows > 1 ? [...shown, where] : shown };
}
