/** Declares `picket guest restore` and `picket guest import`. */
import { InvalidArgumentError } from 'commander';
import type { RecoveryRequest } from '#src/admin/backup/recovery/plan.ts';
import type { RestoreRequest } from '#src/admin/backup/restore/guest-restore.ts';
import type { Backup } from '#src/admin/backup/store.ts';
import { type GuestAddOptions, guestAttributes } from '../guest/add.ts';
import { CliError } from '../shared/run.ts';
import { type CliCommand, IF_NEEDED, planned } from '../shared/subcommand.ts';
import { each, file, newName, repeated, runPlanned, withPlacement } from '../storage/options.ts';
import type { Planner } from '../storage/run-plan.ts';

const FORCE = 'continue even if a node lacks the memory or fails another check';

type Options = RecoveryRequest & Omit<RestoreRequest, 'disk'> & GuestAddOptions & { readonly all?: boolean };

function destination(text: string): NonNullable<Options['disk']>[number] {
  const [, guest, target, path] = /^(?:([^=/]+):)?(\w+)=(\/\P{Cc}*)$/u.exec(text) ?? [];
  if (target === undefined || path === undefined || path.endsWith('/'))
    throw new InvalidArgumentError(
      'Specify a disk and the absolute path of a file or device, such as vda=/srv/nfs/web0.raw.',
    );
  return { target, path: file(path), ...(guest !== undefined && { guest }) };
}

function requireConsistent(source: string | undefined, options: Options): void {
  const { all = false, disk = [] } = options;
  if (!all && source === undefined)
    throw new CliError('specify a guest, a backup or --all; see picket guest list-backups', 2);
  if (!all && (options.except ?? options.cluster) !== undefined)
    throw new CliError('--except and --cluster require --all', 2);
  if (all && (options.as ?? options.definition) !== undefined)
    throw new CliError('--all cannot be combined with --as or --definition', 2);
  if (!all && options.useDisk !== undefined && (options.as ?? options.disk ?? options.rollback) !== undefined)
    throw new CliError('--use-disk cannot be combined with --as, --disk or --rollback', 2);
  if (disk.some(({ guest }) => (guest !== undefined) !== all))
    throw new CliError('specify --disk GUEST:vda=PATH with --all, and --disk vda=PATH without it', 2);
  if (options.connect === true && options.as === undefined) throw new CliError('--connect requires --as', 2);
  if (options.rollback === true && options.as !== undefined)
    throw new CliError('specify either --rollback or --as', 2);
  if (options.overwrite === true && options.disk === undefined)
    throw new CliError('--overwrite requires --disk', 2);
  if (options.disksOnly === true && options.disk === undefined)
    throw new CliError('--disks-only requires --disk', 2);
  if (
    options.disksOnly === true &&
    (options.all ?? options.as ?? options.rollback ?? options.definition ?? options.set) !== undefined
  )
    throw new CliError(
      '--disks-only cannot be combined with --all, --as, --rollback, --definition or --set',
      2,
    );
  if (!all && options.disk !== undefined && (options.pool ?? options.link) !== undefined)
    throw new CliError('--disk cannot be combined with --pool or --link', 2);
}

async function plannerOf(source: string | undefined, request: Options): Promise<Planner> {
  const { configuredTarget } = await import('#src/admin/backup/settings.ts');
  const { openStore } = await import('#src/admin/backup/open.ts');
  const { reportingDamage, reportingStore } = await import('#src/admin/backup/verification/damage.ts');
  if (request.all === true) {
    const { recoveryPlanner } = await import('#src/admin/backup/recovery/plan.ts');
    let planner: Planner | undefined;
    return async (cluster) => {
      planner ??= recoveryPlanner(
        reportingStore(cluster.client, openStore(source ?? configuredTarget())),
        request,
      );
      return planner(cluster);
    };
  }
  const { openSource, targetOf } = await import('#src/admin/backup/catalog.ts');
  const { planGuestRestore } = await import('#src/admin/backup/restore/guest-restore.ts');
  // A backup that finishes while the prompt is open must not replace the one that was shown.
  let backup: Backup | undefined;
  return async (cluster) => {
    const local = { cluster: cluster.config.name, clusterId: (await cluster.client.status()).clusterId };
    const store = async () => openStore(await targetOf(source ?? '', configuredTarget));
    backup ??= await reportingDamage(
      cluster.client,
      store,
      openSource(source ?? '', configuredTarget, local),
    );
    return planGuestRestore(cluster, backup, request);
  };
}

export function declareRestore(guest: CliCommand): void {
  const restore = planned(guest, 'restore', 'restore a guest from a backup to new disks, and start it')
    .example('guest restore /mnt/backup/web0')
    .argument(
      '[source]',
      "GUEST[/TIME], the directory of a backup or of a guest's backups, or restic:REPOSITORY#GUEST",
    )
    .option('--all', "restore all guests of a lost cluster; the source is then the backups' target")
    .option('--except <guest>', 'with --all, omit this guest; repeatable', repeated)
    .option('--cluster <id>', 'with --all, use the backups of the cluster with this ID or name')
    .option('--as <name>', 'create a clone with this name, a new UUID and new MAC addresses', newName)
    .option(
      '--rollback',
      'use the backup although the command repeats a recovery, or --all finds newer disks',
    )
    .option(
      '--use-disk <disk>',
      'start a lost guest on this surviving disk instead of restoring its data; repeatable',
      repeated,
    )
    .option('--connect', 'connect the network interfaces of the clone')
    .option(
      '--disk <target=path>',
      'write a disk to this new file or shared device instead of a pool; repeat for each disk, as GUEST:vda=PATH with --all',
      each(destination),
    )
    .option(
      '--overwrite',
      'with --disk, erase an unused device that holds data, or the file of an interrupted restore',
    )
    .option(
      '--disks-only',
      'with --disk, write only the disks and a definition file, and print the remaining commands',
    )
    .option('--definition <file>', "use this edited copy of the backup's domain.xml", file)
    .option(
      '--allow-host-access',
      'accept the paths, devices and programs of the hosts that the backup names',
    );
  withPlacement(restore)
    .option('--set <name=value...>', 'override attributes in cluster.xml; an empty value removes one')
    .option('--force', `${FORCE}, and power off a guest that does not shut down`)
    .handle(async (source, options, command) => {
      requireConsistent(source, options);
      const planner = await plannerOf(source, { ...options, attributes: guestAttributes(options) });
      // The URL of a repository may contain a password.
      return runPlanned(command, planner, 'change-degraded', options.as ?? '');
    });

  const copy = planned(guest, 'import', 'copy a stopped guest to replicated disks, and start it')
    .example('guest import web0')
    .argument('<source>', 'name of a guest in the local libvirt, or a file with its definition');
  withPlacement(copy)
    .option('--cpu <model>', 'replace the CPU model; "common" selects the best that all nodes support')
    .option('--alive <check>', 'liveness check: agent, tcp:ADDRESS:PORT or ping:ADDRESS')
    .option('--set <name=value...>', 'set attributes in cluster.xml, such as priority=10')
    .option(...IF_NEEDED)
    .option('--force', FORCE)
    .handle(async (source, options, command) => {
      const request = { ...options, attributes: guestAttributes(options) };
      const given = /\/|\.(xml|ova|ovf|vmx)$/i.test(source) ? file(source) : source;
      const { planGuestImport } = await import('#src/admin/storage/copies/guest-import.ts');
      return runPlanned(command, (cluster) => planGuestImport(cluster, given, request), 'change-degraded');
    });
}
