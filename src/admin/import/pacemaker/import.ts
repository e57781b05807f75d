/** Converts a Pacemaker cluster (its CIB and corosync.conf) to cluster.xml, for `picket config import` and `picket simulate`. */
import { createFindings, type Findings } from '../findings.ts';
import type { SourceText } from '../ha-cf-lines.ts';
import type { ImportResult } from '../import.ts';
import { withOwnReading, writeXml } from '../xml-text.ts';
import { readCluster } from './cluster.ts';
import { NO_COROSYNC, readCorosync } from './corosync.ts';
import { createReport, parseCib, type Report } from './document.ts';
import { convertFencing, type FencingOptions } from './fencing.ts';
import { definitionFileOf } from './guests.ts';
import { readLocations } from './locations.ts';
import { convertMembership, convertQuorumPolicy, type MembershipOptions } from './membership.ts';
import { readResources } from './resources.ts';
import { convertServices, readHealth } from './services.ts';
import { noteUnread } from './unread.ts';

export interface PacemakerSetup {
  readonly cib: SourceText;
  readonly corosync: SourceText | undefined;
  /** Reads a guest's definition on this host. Resolves with undefined if that fails. */
  readonly readFile: (path: string) => Promise<string | undefined>;
}

export interface PacemakerOptions extends MembershipOptions, FencingOptions {
  /** Takes precedence over the cluster name in the files. */
  readonly name: string | undefined;
}

const DEFAULT_NAME = 'ha-cluster';

/** Never rejects, and reports all problems in one pass. Findings never contain a password. */
export async function importPacemaker(
  setup: PacemakerSetup,
  options: PacemakerOptions,
): Promise<ImportResult> {
  const findings = createFindings();
  const report = createReport(setup.cib.file, findings);
  const { xml, secrets = [] } = (await convert(setup, options, report, findings)) ?? {};
  const sorted = (all: Findings['notes']) =>
    all.toSorted((a, b) => a.file.localeCompare(b.file) || (a.line ?? 0) - (b.line ?? 0));
  const { notes, problems } = findings;
  return {
    xml: problems.length === 0 ? xml : undefined,
    secrets,
    notes: sorted(notes),
    problems: sorted(problems),
  };
}

async function convert(
  setup: PacemakerSetup,
  options: PacemakerOptions,
  report: Report,
  findings: Findings,
): Promise<Pick<ImportResult, 'xml' | 'secrets'> | undefined> {
  const corosync = setup.corosync === undefined ? NO_COROSYNC : readCorosync(setup.corosync, findings);
  const cluster = report.attempt(() => readCluster(parseCib(setup.cib.text), report));
  const resources = cluster && report.attempt(() => readResources(cluster));
  if (cluster === undefined || resources === undefined) return undefined;
  const definitions = new Map<string, string>();
  for (const path of resources.primitives.flatMap((primitive) => definitionFileOf(primitive) ?? []))
    definitions.set(path, (await setup.readFile(path)) ?? '');
  const membership = convertMembership(cluster, corosync, options, findings);
  const health = readHealth(cluster, resources);
  const locations = readLocations(cluster, resources, [...health.values()]);
  const fencing = convertFencing(cluster, locations, options, membership, findings);
  const rm = report.attempt(() =>
    convertServices(cluster, resources, { health, locations, definitions, canFence: fencing.canFence }),
  );
  if (rm === undefined) return undefined;
  const nodes = [...membership.nodes].map(([name, node]) => ({
    ...node,
    children: [...(node.children ?? []), ...(fencing.ofNodes.get(name) ?? [])],
  }));
  const name =
    options.name ??
    corosync.settings.get('totem.cluster_name')?.value ??
    cluster.properties.get('cluster-name') ??
    DEFAULT_NAME;
  const children = [
    ...membership.elements,
    ...convertQuorumPolicy(cluster, membership.hasWitness, fencing.selfFences),
    { name: 'clusternodes', children: nodes },
    ...fencing.elements,
    withOwnReading(rm),
  ];
  // A refusal ends the reading of an element, so its other settings would be reported too.
  if (findings.problems.length === 0) noteUnread(cluster, resources.primitives);
  return {
    xml: writeXml({ name: 'cluster', attributes: { name, config_version: '1' }, children }),
    secrets: fencing.secrets,
  };
}
