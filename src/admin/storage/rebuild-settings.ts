/** Restores the settings and files that a reinstalled host needs for its DRBD resources and guests. */
import { MEDIA_DIRECTORY } from '#src/libvirt/host-paths.ts';
import { isScanned } from '#src/preflight/drbd/lvm-settings.ts';
import { type SurveyedNode, servicesWith } from './designs/design.ts';
import { copyMedium, isMediaCopy, RESTORE_MARKER, requireRoomFor } from './guest-media.ts';
import { type Cluster, copyFile, type FileEntry, fail, filesAt, type Node } from './node.ts';
import type { Step } from './plan.ts';
import { disableUnits, enableLvmLocking, hideGuestDisks, lvmSettingsOf } from './prepare-hosts.ts';
import { DRBD_DIRECTORY, installResourceFile } from './tools/drbd.ts';

/** The resources to rebuild. */
type Resources = readonly { readonly name: string; readonly source: SurveyedNode }[];

/** `resources` are the names that the step's file defines. */
type Setting = Step & { readonly resources?: readonly string[] };

export async function hostSettings(
  { config }: Cluster,
  node: SurveyedNode,
  resources: Resources,
): Promise<readonly Setting[]> {
  const peer = resources[0]?.source;
  if (peer === undefined) return [];
  const uses = (wanted: string): boolean => servicesWith(config, ({ type }) => type === wanted).length > 0;
  const hidesDrbd =
    !uses('clvm') &&
    !uses('lvm') &&
    peer.groups.length > 0 &&
    isScanned(['/dev/drbd0'], await lvmSettingsOf(peer)) === false;
  return [
    ...(await disableUnits([node])),
    ...(uses('clvm') ? await enableLvmLocking([node]) : []),
    ...(hidesDrbd ? await hideGuestDisks([node]) : []),
    ...(node.definitions.length === 0 ? await commonSettings(peer, node) : []),
    ...(await resourceFiles(
      node,
      resources.filter(({ name }) => !node.definitions.some((one) => one.name === name)),
    )),
  ];
}

/** This file is installed with DRBD, and the peer's version may contain the fencing settings. */
async function commonSettings(peer: Node, node: Node): Promise<readonly Step[]> {
  const path = `${DRBD_DIRECTORY}/global_common.conf`;
  const [file] = await filesAt(peer, path);
  const own = (await node.text(path)) ?? '';
  if (file === undefined || (await peer.text(path)) === own) return [];
  const run = async (): Promise<void> => {
    await node.write(`${path}.orig`, own, 0o600);
    await copyFile(peer, path, node, file);
  };
  return [{ text: `Copy ${path} from ${peer.name} to ${node.name}, and keep a backup`, run }];
}

async function resourceFiles(node: SurveyedNode, resources: Resources): Promise<readonly Setting[]> {
  const steps: Setting[] = [];
  for (const [, group] of Map.groupBy(resources, ({ source }) => source.id)) {
    const source = group[0]?.source ?? node;
    const manual = `Write the files in ${DRBD_DIRECTORY} on ${node.name} manually`;
    if (source.drbdVersion !== node.drbdVersion)
      fail(`${source.name} and ${node.name} have different major versions of DRBD. ${manual}`);
    const missing = await missingFiles(source, node, DRBD_DIRECTORY);
    // A resource file is invalid without the files that it includes.
    steps.push(
      ...missing.filter(({ path }) => !path.endsWith('.res')).map((file) => copyStep(source, node, file)),
    );
    const wanted = new Set(group.map(({ name }) => name));
    for (const file of missing.filter(({ path }) => path.endsWith('.res'))) {
      const text = (await source.text(file.path)) ?? '';
      const needed = [...text.matchAll(/^\s*resource\s+"?([^\s"{]+)/gm)].filter(([, name = '']) =>
        wanted.delete(name),
      );
      if (needed.length > 0)
        steps.push({
          ...copyStep(source, node, file),
          resources: needed.map(([, name = '']) => name),
          run: () => installResourceFile(node, file.path, text, file.mode),
        });
    }
    for (const name of wanted)
      fail(
        `cannot copy the definition of DRBD ${name}, because it has no file of its own on ${source.name}. ${manual}`,
      );
  }
  return steps;
}

export async function missingMedia(nodes: readonly Node[], node: Node): Promise<readonly Step[]> {
  const missing = new Map<string, FileEntry & { readonly peer: Node }>();
  for (const peer of nodes.filter(({ id }) => id !== node.id))
    for (const file of await missingFiles(peer, node, MEDIA_DIRECTORY))
      if (!file.path.startsWith(RESTORE_MARKER)) missing.set(file.path, { ...file, peer });
  const files = [...missing.values()];
  if (files.length > 0) await requireRoomFor(node, files);
  return files.map((file) => copyStep(file.peer, node, file));
}

async function missingFiles(from: Node, to: Node, directory: string): Promise<readonly FileEntry[]> {
  const present = new Set((await filesAt(to, directory)).map(({ path }) => path));
  return (await filesAt(from, directory)).filter(
    ({ path }) => !present.has(path) && !/\.(partial|orig|tmp)$/.test(path),
  );
}

function copyStep(from: Node, to: Node, file: FileEntry): Step {
  return {
    text: `Copy ${file.path} from ${from.name} to ${to.name}`,
    run: () =>
      isMediaCopy(file.path)
        ? copyMedium(from, file.path, to, file.path)
        : copyFile(from, file.path, to, file),
  };
}
