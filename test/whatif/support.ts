/** Simulates events on a small cluster.xml, as `picket simulate` does. */
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { formatProblems } from '#src/config/reading/report.ts';
import { readEvents } from '#src/sim/whatif/event-text.ts';
import type { ServiceOutcome, Simulated } from '#src/sim/whatif/result.ts';
import { simulate } from '#src/sim/whatif/simulate.ts';
import type { Today } from '#src/sim/whatif/today.ts';

export interface Written {
  readonly nodes?: number;
  readonly links?: readonly string[];
  /** Lines of `<rm>`. */
  readonly rm?: string;
  /** More lines of `<cluster>`. */
  readonly more?: string;
  /** Within `<heartbeat>`. */
  readonly heartbeat?: string;
  /** The content of a node's `<fence>`. By default, each node has a BMC. */
  readonly fence?: (node: number) => string;
  /** More fence devices. */
  readonly devices?: string;
}

const SERVICES = '<vm name="web0"/><service name="web"><script name="web" file="/etc/init.d/web"/></service>';

export function clusterXml(written: Written = {}): string {
  const {
    nodes = 2,
    links = ['lan', 'sn'],
    rm = SERVICES,
    more = '',
    heartbeat = '',
    devices = '',
  } = written;
  const fence = written.fence ?? ((node) => `<method name="ipmi"><device name="bmc${node}"/></method>`);
  const ids = Array.from({ length: nodes }, (_, index) => index + 1);
  const addresses = (id: number): string =>
    links.map((link, index) => `<address link="${link}" ip="10.${index}.0.${id}"/>`).join('');
  return `<cluster name="played" config_version="1">
<heartbeat auth="/etc/picket/authkey">${links.map((link) => `<link name="${link}"/>`).join('')}${heartbeat}</heartbeat>
<clusternodes>${ids
    .map(
      (id) =>
        `<clusternode name="node${id}" nodeid="${id}">${addresses(id)}<fence>${fence(id)}</fence></clusternode>`,
    )
    .join('\n')}</clusternodes>
<fencedevices>${ids
    .map(
      (id) =>
        `<fencedevice name="bmc${id}" agent="fence_ipmilan" ip="192.168.9.${id}" username="a" password="geheim"/>`,
    )
    .join('\n')}${devices}</fencedevices>
${more}<rm>${rm}</rm></cluster>`;
}

export function read(xml: string): ClusterConfig {
  const { config, problems } = loadConfig(xml, 'cluster.xml', agents);
  if (config === undefined) throw new Error(formatProblems(problems).join('\n'));
  return config;
}

export function simulated(written: Written, events: readonly string[], today?: Today): Promise<Simulated> {
  const config = read(clusterXml(written));
  return simulate({ config, today, events: readEvents(events, config) });
}

export function serviceOf({ services }: Simulated, id: string): ServiceOutcome {
  const found = services.find((service) => service.id === id);
  if (found === undefined) throw new Error(`there is no ${id}`);
  return found;
}

/** The names of the events in the timeline, in order. */
export function timelineText({ story: timeline }: Simulated): readonly string[] {
  return timeline.map(({ name, node = '', service = '' }) =>
    `${name} ${service === '' ? node : service}`.trim(),
  );
}
