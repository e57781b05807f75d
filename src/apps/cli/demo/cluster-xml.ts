/** Generates cluster.xml for the temporary clusters of the demo, the benchmarks and the integration tests. */
import { escaped } from '#src/base/xml/attributes.ts';

export interface GeneratedCluster {
  readonly name: string;
  readonly version: number;
  readonly nodes: readonly GeneratedNode[];
  readonly keyFile: string;
  readonly port: number;
  readonly timing: Partial<Timing>;
  /** The <fence_daemon> element, optionally preceded by a comment. */
  readonly fenceDaemon: string;
  /** The <rm> element and its contents. */
  readonly rm: string;
}

/** Timings as written in the file, with units. */
export interface Timing {
  readonly keepalive: string;
  readonly warntime: string;
  readonly deadtime: string;
  readonly initdead: string;
}

export interface GeneratedNode {
  readonly name: string;
  /** One IP address per link. The links are named lan0, lan1 and so on. */
  readonly ips: readonly string[];
  /** The attributes of the node's fence device, including `agent`, or its fence methods in order. */
  readonly fence: Attributes | readonly GeneratedMethod[];
}

type Attributes = Readonly<Record<string, string>>;

export interface GeneratedMethod {
  readonly name: string;
  readonly lines: readonly {
    /** Lines with the same device name refer to the same device. */
    readonly device: string;
    /** Attributes of the `<device>` itself: `action`, `port` ... */
    readonly line: Attributes;
    /** Attributes of the `<fencedevice>`, including `agent`. */
    readonly fence: Attributes;
  }[];
}

function methodsOf({ name, fence }: GeneratedNode): readonly GeneratedMethod[] {
  if (isMethods(fence)) return fence;
  return [{ name: 'power', lines: [{ device: `power-${name}`, line: { action: 'reboot' }, fence }] }];
}

function isMethods(fence: GeneratedNode['fence']): fence is readonly GeneratedMethod[] {
  return Array.isArray(fence);
}

const attributes = (values: Attributes): string =>
  Object.entries(values)
    .map(([name, value]) => `${name}="${escaped(value)}"`)
    .join(' ');

function nodeXml(node: GeneratedNode, index: number): string {
  const addresses = node.ips.map((ip, link) => `      <address link="lan${link}" ip="${ip}"/>`);
  const methods = methodsOf(node).map(({ name, lines }) => {
    const devices = lines.map(({ device, line }) => `<device name="${device}" ${attributes(line)}/>`);
    return `        <method name="${name}">${devices.join('')}</method>`;
  });
  return `    <clusternode name="${node.name}" nodeid="${index + 1}">
${addresses.join('\n')}
      <fence>
${methods.join('\n')}
      </fence>
    </clusternode>`;
}

/** Unless methods are given, each node gets one method with its own device, named power-NODE. */
export function clusterXml(cluster: GeneratedCluster): string {
  const { nodes } = cluster;
  const links = (nodes[0]?.ips ?? []).map((_, link) => `<link name="lan${link}"/>`);
  const timing = attributes({ ...cluster.timing, udpport: String(cluster.port), auth: cluster.keyFile });
  const fences = new Map(
    nodes.flatMap(methodsOf).flatMap(({ lines }) => lines.map(({ device, fence }) => [device, fence])),
  );
  const devices = [...fences].map(
    ([device, fence]) => `    <fencedevice name="${device}" ${attributes(fence)}/>`,
  );
  return `<cluster name="${cluster.name}" config_version="${cluster.version}">
  <heartbeat ${timing}>
    ${links.join(' ')}
  </heartbeat>
  ${nodes.length === 2 ? '<cman two_node="1" expected_votes="1"/>' : ''}
  ${cluster.fenceDaemon}
  <clusternodes>
${nodes.map(nodeXml).join('\n')}
  </clusternodes>
  <fencedevices>
${devices.join('\n')}
  </fencedevices>
${cluster.rm}
</cluster>
`;
}
