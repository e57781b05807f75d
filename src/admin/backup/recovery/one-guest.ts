/** The restore of one guest within a recovery. It never changes the disks of a guest that is in cluster.xml. */
import { STARTING, tagsWith } from '#src/admin/storage/designs/design.ts';
import { type Cluster, fail } from '#src/admin/storage/node.ts';
import type { Plan, Step } from '#src/admin/storage/plan.ts';
import { hasDomain } from '#src/admin/storage/scope.ts';
import { applyEdit, shutdownStep, waitUntilStarted } from '#src/admin/storage/services.ts';
import { errorMessage } from '#src/base/ports.ts';
import { escaped } from '#src/base/xml/attributes.ts';
import { editCluster } from '#src/base/xml/edit.ts';
import { listed } from '#src/conditions/format.ts';
import { guestsOf } from '#src/config/guests.ts';
import { planGuestRestore, type RestoreRequest } from '../restore/guest-restore.ts';
import type { Tagged } from '../restore/path-markers.ts';
import type { Backup } from '../store.ts';
import type { RecoveredGuest } from './guest-settings.ts';
import { guestNames, parseConfig } from './roster.ts';

export interface Job extends RecoveredGuest {
  readonly request: RestoreRequest;
  /** A guest may have been stopped because another one has taken over its addresses or its work. */
  readonly staysStopped: boolean;
}

export async function withActiveConfig(cluster: Cluster): Promise<Cluster & { readonly text: string }> {
  const { text } = await cluster.client.config.show();
  return { ...cluster, text, config: parseConfig(text) };
}

/** Unlike those of a request, the settings of a backup are checked for access to the hosts. */
function adaptedBackup({ backup, service }: Job): Backup {
  return { ...backup, manifest: { ...backup.manifest, service } };
}

/** Returns the warnings of the restore. It is planned without the settings that refer to earlier steps. */
export async function preview(cluster: Cluster, job: Job): Promise<readonly string[]> {
  const later = { depend: '', depend_mode: '', yields_to: '', needs: '' };
  const domain = hasDomain(cluster.config, job.service.domain ?? '') ? {} : { domain: '' };
  const request = { ...job.request, attributes: { ...domain, ...job.request.attributes, ...later } };
  return planGuestRestore(cluster, adaptedBackup(job), request).then(
    ({ warnings = [] }) => warnings,
    (error: unknown) => [`The restore is expected to fail: ${errorMessage(error)}`],
  );
}

export async function restoreSteps(earlier: Cluster, job: Job): Promise<Plan['steps']> {
  const { name, after, request, staysStopped } = job;
  const cluster = await withActiveConfig(earlier);
  if (guestNames(cluster.text, cluster.config).includes(name))
    fail('another command has added it in the meantime');
  const missing = after.filter((other) => !guestsOf(cluster.config).has(other));
  if (missing.length > 0) fail(`${listed(missing)} must be restored first, or omitted with --except`);
  const attributes = { ...request.attributes, ...(staysStopped && { autostart: 'no' }) };
  const start = staysStopped
    ? { text: `Keep ${name} disabled`, run: () => keepDisabled(cluster, job) }
    : undefined;
  return (await planGuestRestore(cluster, adaptedBackup(job), { ...request, attributes }, start)).steps;
}

/** For a guest that an interrupted run has added, with these disks. */
export async function finishingSteps(
  cluster: Cluster,
  job: Job,
  disks: readonly Tagged[],
): Promise<readonly Step[]> {
  const id = await serviceOf(cluster, job);
  async function run(): Promise<void> {
    const { state } = (await cluster.client.status()).services.find((one) => one.id === id) ?? {};
    if (state !== 'disabled') await waitUntilStarted(cluster, id);
    else if (job.staysStopped) await keepDisabled(cluster, job);
    else fail(`${id} is disabled. To start it, run: picket enable ${id}`);
    for (const disk of disks) for (const tag of tagsWith(disk, STARTING)) await disk.setTag(tag, false);
  }
  return [{ text: 'Mark the restore as complete', run }];
}

async function serviceOf(cluster: Cluster, { name }: Job): Promise<string> {
  return (
    guestsOf((await withActiveConfig(cluster)).config).get(name)?.service ??
    fail('it was removed from cluster.xml')
  );
}

/** Once the cluster has recorded the service as disabled, `autostart` can return to its saved value. */
async function keepDisabled(cluster: Cluster, job: Job): Promise<void> {
  await shutdownStep(cluster, await serviceOf(cluster, job)).run(() => {});
  const wanted = job.request.attributes?.['autostart'] ?? job.service.attributes['autostart'];
  const [temporary, insert] = [' autostart="no"', wanted ? ` autostart="${escaped(wanted)}"` : ''];
  await applyEdit(cluster, `guest ${job.name} restored`, (text) =>
    editCluster(text, (body, places) =>
      places.flatMap(({ start, inside }) => {
        const tag = body.slice(start, inside);
        const isOwn = tag.includes(` name="${escaped(job.name)}"`) && tag.includes(temporary);
        return isOwn ? { at: start + tag.indexOf(temporary), remove: temporary.length, insert } : [];
      }),
    ),
  );
}
