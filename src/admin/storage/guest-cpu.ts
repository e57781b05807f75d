/** Selects a CPU for a guest that all of its nodes can provide. */
import { find, readTree, textAt, type XmlNode } from '#src/base/xml/tree.ts';
import { type Cpu, readCpu } from '#src/libvirt/cpu-features.ts';
import { element, withChild } from './copies/definition.ts';
import { fail, type Node } from './node.ts';
import { settled } from './plan.ts';

/** The value of `--cpu` for the best CPU that all nodes support. */
export const COMMON = 'common';

const CPU_FILE = '/run/picket-storage.xml';

/** Updates of the microcode and the kernel remove TSX and MPX. A guest that has them could not migrate to the updated host. */
const WITHDRAWN = ['hle', 'rtm', 'mpx'];

/** These models also run on AMD CPUs. RHEL 10 requires the first one (x86-64-v3), and RHEL 9 at least the last (x86-64-v2). */
const PORTABLE = ['Haswell-noTSX', 'IvyBridge', 'SandyBridge', 'Westmere', 'Nehalem'];

const HOST_MODES = ['host-passthrough', 'host-model', 'maximum'];

/** `reports` has the output of `virsh domcapabilities` on each node. */
export async function commonCpu(local: Node, reports: readonly string[]): Promise<Cpu> {
  await local.write(CPU_FILE, reports.join('\n'));
  const type = textAt(readTree(reports[0] ?? ''), 'domain');
  const baseline = ['hypervisor-cpu-baseline', '--migratable', '--virttype', type, '--file', CPU_FILE];
  const { code, stdout, stderr } = await local.attempt(['virsh', ...baseline]);
  const { model, required, disabled } = readCpu(readTree(stdout));
  if (code !== 0 || model === '')
    fail(`libvirt found no CPU model that all nodes support (${stderr.trim()}). ${modelAdvice(reports)}`);
  const withdrawn = reports.some((one) => one.includes('<arch>x86_64<')) ? WITHDRAWN : [];
  return {
    model,
    required: required.filter((name) => !withdrawn.includes(name)),
    disabled: [...new Set([...disabled, ...withdrawn])],
  };
}

function modelAdvice(reports: readonly string[]): string {
  const lists = reports.map((one) => find(readTree(one), 'cpu', 'mode', 'model'));
  const model = PORTABLE.find((name) =>
    lists.every((list) =>
      list.some(({ text, attributes }) => text === name && attributes['usable'] === 'yes'),
    ),
  );
  return model === undefined
    ? 'Select a model with --cpu; virsh domcapabilities lists the usable models of a node'
    : `Select a generic model with --cpu ${model}`;
}

/** Replaces the model and the features of a definition, and keeps its topology. `choice` is the value of `--cpu`. */
export async function withCpu(
  local: Node,
  nodes: readonly Node[],
  domain: XmlNode,
  choice: string,
): Promise<XmlNode> {
  const kept = [...find(domain, 'cpu', 'topology'), ...find(domain, 'cpu', 'numa')];
  const replaced = (attributes: XmlNode['attributes'], ...children: readonly XmlNode[]): XmlNode =>
    withChild(domain, { ...element('cpu', attributes), children: [...children, ...kept] });
  if (HOST_MODES.includes(choice)) return replaced({ mode: choice });
  if (!/^\w[\w.-]*$/.test(choice)) fail(`--cpu requires "${COMMON}" or the name of a model, such as Nehalem`);
  if (choice !== COMMON)
    return replaced({ mode: 'custom' }, element('model', { fallback: 'forbid' }, choice));
  const query = ['virsh', 'domcapabilities', '--virttype', domain.attributes['type'] ?? 'kvm'];
  const { model, required, disabled } = await commonCpu(
    local,
    await settled(nodes.map((node) => node.run(query))),
  );
  return replaced(
    { mode: 'custom', check: 'none' },
    element('model', {}, model),
    ...required.map((name) => element('feature', { policy: 'require', name })),
    ...disabled.map((name) => element('feature', { policy: 'disable', name })),
  );
}

/** The warning for an import without `--cpu`, if the guest's CPU depends on its host. */
export function offerCommonCpu(domain: XmlNode): readonly string[] {
  const mode = find(domain, 'cpu')[0]?.attributes['mode'] ?? '';
  if (!HOST_MODES.includes(mode)) return [];
  return [
    `The guest gets all CPU features of its host (${mode}), so it cannot migrate live to a node that lacks one. To use the best CPU model that all nodes support, add --cpu ${COMMON}.`,
  ];
}
