/** Builds the command that opens a guest's graphical console from a workstation. */
import type { Step } from '#src/conditions/step.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import { hypervisorUri } from './settings.ts';

/**
 * `here` is the libvirt URI of a host. The command uses the node's name, because the cluster addresses may be on links
 * that a workstation cannot reach.
 */
export function viewerCommand(
  { name, attributes }: Pick<ResourceConfig, 'name' | 'attributes'>,
  node: string,
  here: string,
): Step {
  const port = /^\w+\+\w*ssh2?:\/\/[^/]*(:\d+)\//.exec(attributes['migration_uri']?.trim() ?? '')?.[1] ?? '';
  const uri = (hypervisorUri(attributes) ?? here).replace(
    /^(\w+)[^/]*\/\/[^/]*/,
    (_, driver: string) => `${driver}+ssh://root@${node}${port}`,
  );
  return { command: ['virt-viewer', '--connect', uri, ...(name.startsWith('-') ? ['--'] : []), name] };
}
