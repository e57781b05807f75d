/**
 * rgmanager's `migrate_options`, which held extra options for `virsh migrate`. Picket honors the options that it has an
 * attribute for or always sets. All other options are reported and not passed to virsh.
 */
import type { AttributeFinding } from '#src/config/agent.ts';
import type { Attributes } from '../attributes.ts';
import { doubtful, wrong } from '../mapped/attribute-kinds.ts';

/** The attributes that replace these options. */
const ATTRIBUTES: Readonly<Record<string, string>> = {
  '--bandwidth': 'use migrate_bandwidth="..."',
  '--timeout': 'use migrate_timeout="..."',
  '--postcopy': 'use postcopy="yes"',
  '--desturi': 'use migration_uri="..."',
  '--migrateuri': 'use migration_mapping="..."',
};
/** Options that Picket honors or sets for every migration. */
const HONORED: ReadonlySet<string> = new Set([
  ...['--unsafe', '--tunnelled', '--tls'],
  ...['--live', '--p2p', '--persistent', '--auto-converge', '--verbose', '--change-protection'],
]);

/** Whether `migrate_options` contains this virsh option. */
export function asksFor(attributes: Attributes, option: string): boolean {
  return optionsOf(attributes).has(option);
}

export function reviewMigrateOptions(attributes: Attributes): readonly AttributeFinding[] {
  return [...optionsOf(attributes)]
    .filter((option) => !HONORED.has(option))
    .map((option) => {
      if (option.startsWith('--copy-storage'))
        return wrong(
          'migrate_options',
          `${option} in migrate_options is not supported, and without the disk copy the guest would continue on a different disk`,
          'only guests on shared or replicated disks can migrate; migrate="fallback" stops and starts other guests',
        );
      const hint = ATTRIBUTES[option] ?? 'migrations run without this option';
      return doubtful('migrate_options', `${option} in migrate_options is ignored`, hint);
    });
}

/** Options in `migrate_options`, without their values. */
function optionsOf(attributes: Attributes): ReadonlySet<string> {
  const tokens = (attributes['migrate_options'] ?? '').split(/\s+/);
  return new Set(tokens.filter((token) => token.startsWith('--')).map((token) => token.split('=')[0] ?? ''));
}
