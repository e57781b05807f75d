/** Asks for the confirmation of a plan or a dangerous command. */
import { createInterface } from 'node:readline';
import { canceled, noTerminal } from './run.ts';
import { printError } from './terminal.ts';

export async function askToContinue(plan: string, prompt: string): Promise<void> {
  printError(plan);
  if (!(await isConfirmed(prompt))) throw canceled();
}

export async function confirm(
  text: string,
  prompt: string,
  accepts: (answer: string) => boolean,
): Promise<void> {
  printError(text);
  if (!accepts(await question(prompt))) throw canceled();
}

export async function isConfirmed(prompt: string): Promise<boolean> {
  return /^y(?:es)?$/i.test(await question(`${prompt} [y/N] `));
}

function question(text: string): Promise<string> {
  if (!process.stdin.isTTY) throw noTerminal();
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  return new Promise((resolve) => {
    terminal.on('close', () => resolve(''));
    terminal.question(text, (answer) => {
      resolve(answer.trim());
      terminal.close();
    });
  });
}
