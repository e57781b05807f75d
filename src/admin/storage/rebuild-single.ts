/** Checks that a node can receive the second copy of a disk that was created while the node was absent. */
import { rebuildCommand } from './absent-nodes.ts';
import { hostnameOf, resourceFile } from './designs/drbd-file.ts';
import type { Copy } from './designs/replicas.ts';
import { fail } from './node.ts';
import { hostOf } from './tools/drbd.ts';

/** Throws if the definition conflicts with something that only the target knew about. `isUsed` refers to the target's disk. */
export async function requireCompatible(
  name: string,
  source: Copy,
  target: Copy,
  isUsed: boolean,
): Promise<void> {
  const file = resourceFile(name);
  const own = target.definitions.find((one) => one.name === name);
  const volume = target.parts[0]?.volume;
  const isOther =
    own === undefined ? volume !== undefined : (await target.text(file)) !== (await source.text(file));
  if (isOther && isUsed)
    fail(
      `${source.name} has another disk of this name, but the cluster uses the one on ${target.name}. Run: ${rebuildCommand(source.name)}`,
    );
  if (isOther) {
    const commands = [
      ...(target.status === undefined ? [] : [`drbdsetup down ${name}`]),
      ...(own === undefined ? [] : [`mv -T ${own.file} ${own.file}.orig`]),
      ...(volume === undefined ? [] : [`lvm lvrename ${volume.group} ${volume.name} ${volume.name}.old`]),
    ];
    fail(
      `${target.name} has another disk of this name. To set it aside and keep its data, run there: ${commands.join('; ')}`,
    );
  }
  const definition = source.definitions.find((one) => one.name === name);
  const { names = [], port, volumes = [] } = (definition && hostOf(definition, target)) ?? {};
  const hostname = await hostnameOf(target);
  if (!names.includes(hostname))
    fail(
      `the host name of ${target.name} is ${hostname}. In ${file} on ${source.name}, replace on "${names[0]}" with on "${hostname}"`,
    );
  const minor = volumes[0]?.minor;
  const rival = target.definitions.find(
    (one) =>
      one !== own &&
      one.hosts.some((host) => host.port === port || host.volumes.some((part) => part.minor === minor)),
  );
  if (rival !== undefined)
    fail(
      `DRBD ${rival.name} on ${target.name} also uses /dev/drbd${minor} or TCP port ${port}. Remove that resource, or change its numbers in ${rival.file} there and in any guest that uses it`,
    );
}
