/** Declares `picket web`. */
import type { Command } from 'commander';
import type { WebOptions } from './command.ts';

export function declareWeb(program: Command, done: (code: number) => void): void {
  program
    .command('web')
    .description("print a link to this node's web page")
    .option('--read-only', 'create a read-only link')
    .option('--look', 'the same as --read-only')
    .option('--hours <number>', 'hours until the link expires', '12')
    .option('--revoke', 'revoke all links that this node has issued')
    .option(
      '--listen <address:port>',
      'if picket-web is not running yet, start it on this address instead of loopback',
    )
    .option('--certificate <file>', 'TLS certificate for --listen, in PEM format')
    .option('--key <file>', 'private key of that certificate, in PEM format')
    .option('--json', 'print JSON')
    .addHelpText('after', '\nExamples:\n  picket web\n  picket web --read-only --hours 720')
    .action(async (_options: unknown, command: Command) => {
      const { webCommand } = await import('./command.ts');
      done(await webCommand(command.optsWithGlobals<WebOptions>()));
    });
}
