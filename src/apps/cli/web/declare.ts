/** Declares `picket web`. */
import type { Command } from 'commander';
import type { WebOptions } from './command.ts';

export function declareWeb(program: Command, done: (code: number) => void): void {
  program
    .command('web')
    .description('print a link to the web page of this node')
    .option('--look', 'a link for looking only: it gives no commands')
    .option('--hours <number>', 'how long the link works', '12')
    .option('--revoke', 'make all links void that this node has given')
    .option(
      '--listen <address:port>',
      'where picket-web does not run yet: start it there instead of on loopback',
    )
    .option('--certificate <file>', 'for that: the certificate, PEM')
    .option('--key <file>', 'for that: its key, PEM')
    .option('--json', 'print JSON')
    .addHelpText('after', '\nExamples:\n  picket web\n  picket web --look --hours 720')
    .action(async (_options: unknown, command: Command) => {
      const { webCommand } = await import('./command.ts');
      done(await webCommand(command.optsWithGlobals<WebOptions>()));
    });
}
