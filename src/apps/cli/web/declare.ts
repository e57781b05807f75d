/** Declares `picket web`. */
import type { CliCommand } from '../shared/subcommand.ts';

export function declareWeb(program: CliCommand): void {
  program
    .command('web')
    .description('issue, list or revoke links to the web page')
    .option('--name <person>', 'issue a link that works on every node to this person')
    .option('--read-only', 'create a read-only link')
    .option('--look', 'the same as --read-only')
    .option('--hours <number>', 'hours until the link expires', '12')
    .option('--list', 'list the valid links')
    .conflicts('revoke', 'name')
    .option(
      '--revoke [id-or-name]',
      'revoke the links with this ID or name, or all links that this node has issued',
    )
    .conflicts('name')
    .option('--all', 'with --revoke, also revoke the named links that other nodes have issued')
    .option(
      '--listen <address:port>',
      'if picket-web is not running yet, start it on this address instead of loopback',
    )
    .option('--certificate <file>', 'TLS certificate for --listen, in PEM format')
    .option('--key <file>', 'private key of that certificate, in PEM format')
    .option('--json', 'print JSON')
    .example('web', 'web --name alice --read-only --hours 720', 'web --revoke alice')
    .handle(async (options) => (await import('./command.ts')).webCommand(options));
}
