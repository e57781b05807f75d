/** `picket status --watch`: a text that is drawn again and again; on a terminal, one that can be scrolled. */
import { emitKeypressEvents } from 'node:readline';
import { stripVTControlCharacters } from 'node:util';
import { harmless } from '#src/config/harmless.ts';
import { type Clock, type Millis, pause } from '#src/host/ports.ts';
import { print } from '../terminal.ts';

const REDRAW_MS: Millis = 1_000;
/** Signals that end the command: before that the terminal gets back what it had. */
const ENDING = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
/** Another screen beside the one with the user's lines, no cursor, and no line that runs over into the next. */
const ENTER = '\x1b[?1049h\x1b[?25l\x1b[?7l';
const LEAVE = '\x1b[?7h\x1b[?25h\x1b[?1049l';

/** What is drawn: made anew when the size of the terminal changes. */
export type Render = () => string;

/** Returns only when the process ends. `look` never rejects. With `lines` each answer is a line, on a terminal, too. */
export async function watchText(look: () => Promise<Render>, clock: Clock, lines: boolean): Promise<never> {
  const show =
    process.stdout.isTTY && !lines
      ? openScreen()
      : (render: Render): void => print(lines ? render() : `${render()}\n`);
  for (;;) {
    show(await look());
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
    // Home, each line over the old one, then clear the rest: no flicker.
    const lines = frame.lines.map((line) => whole(harmless(line), stdout.columns)).join('\r\n');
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
  const end = (signal: NodeJS.Signals): void => {
    process.off('exit', leave);
    leave();
    // Whoever started this command learns that a signal has ended it.
    process.removeAllListeners(signal);
    process.kill(process.pid, signal);
  };
  for (const signal of ENDING) process.on(signal, end);
  process.on('exit', leave);
  process.on('SIGCONT', () => {
    enter();
    draw();
  });
  stdout.on('resize', draw);
  if (stdin.isTTY) {
    emitKeypressEvents(stdin);
    stdin.on('keypress', (_text: string | undefined, { name = '', ctrl = false }: Key) => {
      if (ctrl && name === 'c') return end('SIGINT');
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

/** The line and blanks behind it; where it is full, clearing would take its last character. */
function whole(line: string, columns: number): string {
  return stripVTControlCharacters(line).length < columns ? `${line}\x1b[K` : line;
}

interface Key {
  readonly name?: string;
  readonly ctrl?: boolean;
}

/** Lines by which a key moves the text; frameOf keeps it on the screen. */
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

/** The part of the text that the screen holds from line `top` on; what is longer gets a last row that says so. */
export function frameOf(
  lines: readonly string[],
  top: number,
  rows: number,
): { readonly top: number; readonly lines: readonly string[] } {
  if (lines.length <= rows) return { top: 0, lines };
  const room = Math.max(1, rows - 1);
  const first = Math.min(Math.max(0, top), lines.length - room);
  const shown = lines.slice(first, first + room);
  const where = `lines ${first + 1} to ${first + shown.length} of ${lines.length}; arrows and page keys scroll, q quits`;
  return { top: first, lines: rows > 1 ? [...shown, where] : shown };
}
