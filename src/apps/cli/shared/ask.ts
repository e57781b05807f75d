/** Prompts on the terminal. Input typed between two prompts is preserved, and Ctrl-C exits immediately. */
import { createInterface } from 'node:readline';
import { isProblem, type Problem } from '#src/admin/setup/answers.ts';
import { CliError, canceled } from './run.ts';
import { printError } from './terminal.ts';

export interface Asker {
  /** Returns the trimmed answer. An empty answer selects the default, which is shown in brackets. */
  ask(question: string, proposal?: string): Promise<string>;
  /** Prompts without echoing the input. */
  secret(question: string): Promise<string>;
  print(text: string): void;
}

/** The exit code that a shell reports after SIGINT. */
const INTERRUPTED = 130;

/** Returns undefined if standard input is not a terminal. */
export function terminalAsker(): Asker | undefined {
  if (!process.stdin.isTTY) return undefined;
  /** Additional lines that were pasted together with an earlier answer. */
  const typedAhead: string[] = [];

  function line(prompt: string, isSecret: boolean): Promise<string> {
    const { promise, resolve, reject } = Promise.withResolvers<string>();
    const early = typedAhead.shift();
    if (early !== undefined) {
      process.stderr.write(`${prompt}${isSecret ? '' : early}\n`);
      return Promise.resolve(early);
    }
    // Without an output stream, readline does not echo the input.
    const terminal = createInterface({
      input: process.stdin,
      ...(isSecret ? {} : { output: process.stderr }),
      terminal: true,
      historySize: 0,
      prompt,
    });
    // The prompt for a secret must not appear before echo is turned off.
    if (isSecret) process.stderr.write(prompt);
    else terminal.prompt();
    let isDone = false;
    terminal.on('line', (text) => {
      if (isDone) typedAhead.push(text);
      isDone = true;
      resolve(text);
    });
    terminal.on('close', () => reject(canceled(INTERRUPTED)));
    return promise.finally(() => {
      terminal.close();
      if (isSecret) process.stderr.write('\n');
    });
  }

  return {
    async ask(question, proposal) {
      const answer = (
        await line(`${question}${proposal === undefined ? '' : ` [${proposal}]`}: `, false)
      ).trim();
      return answer === '' ? (proposal ?? '') : answer;
    },
    secret: (question) => line(`${question}: `, true),
    print: printError,
  };
}

/** Repeats the prompt until `read` accepts the answer, and shows the reason for each rejection. */
export async function askFor<T>(
  asker: Asker,
  question: string,
  proposal: string | undefined,
  read: (answer: string) => T | Problem,
): Promise<T> {
  for (;;) {
    const found = read(await asker.ask(question, proposal));
    if (!isProblem(found)) return found;
    asker.print(`  ${found.problem}`);
  }
}

/** Returns the value, or throws its problem as a usage error of the option. */
export function valid<T>(found: T | Problem, option = ''): T {
  if (isProblem(found)) throw new CliError(`${option === '' ? '' : `${option}: `}${found.problem}`, 2);
  return found;
}

export function agrees(asker: Asker, question: string, proposal: boolean): Promise<boolean> {
  return askFor<boolean>(asker, question, proposal ? 'Y/n' : 'y/N', (text) => {
    if (text === 'Y/n' || text === 'y/N') return proposal;
    if (/^(?:y|yes|n|no)$/i.test(text)) return /^y/i.test(text);
    return { problem: `enter y or n, not "${text}"` };
  });
}
