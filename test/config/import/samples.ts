/** Sample Heartbeat configurations, and helpers that check the result of importing them. */
import { formatRemark } from '#src/admin/import/findings.ts';
import { type ImportOptions, type ImportResult, importHeartbeat } from '#src/admin/import/import.ts';
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { formatProblems } from '#src/config/reading/report.ts';

/** A typical two-node configuration. */
export const HA_CF = `
logfacility	local0
keepalive	500ms
deadtime	10		# ten seconds
warntime	5
initdead	60
udpport	695
bcast	eth1
ucast	eth0 10.0.0.1
ucast	eth0 10.0.0.2
auto_failback	off
node	alpha beta
ping	10.0.0.254
stonith_host	* external/ipmi alpha 10.9.0.1 admin secret-of-alpha lan
stonith_host	* external/ipmi beta 10.9.0.2 admin secret-of-beta lanplus
`;

const OPTIONS: ImportOptions = {
  name: undefined,
  addresses: [
    { node: 'alpha', link: undefined, ip: '10.0.0.1' },
    { node: 'alpha', link: 'eth1', ip: '10.1.0.1' },
    { node: 'beta', link: 'eth1', ip: '10.1.0.2' },
  ],
  outlets: [],
  systemd: false,
  noFencing: false,
  stonithFile: undefined,
  directory: '/etc/picket',
};

export function runImport(
  haCf: string,
  haresources: string | undefined,
  options: Partial<ImportOptions> = {},
): ImportResult {
  const services = haresources === undefined ? undefined : { file: 'haresources', text: haresources };
  return importHeartbeat(
    { haCf: { file: 'ha.cf', text: haCf }, haresources: services },
    { ...OPTIONS, ...options },
  );
}

/** The problems of an import as they are printed. */
export function problemsOf({ problems }: ImportResult): readonly string[] {
  return problems.map(formatRemark);
}

export function notesOf({ notes }: ImportResult): readonly string[] {
  return notes.map(formatRemark);
}

/** Loads an import as the daemon would. Throws with all problems if `picket check` would reject it. */
export function imported(result: ImportResult): ClusterConfig {
  if (result.xml === undefined) throw new Error(problemsOf(result).join('\n'));
  const { config, problems } = loadConfig(result.xml, 'cluster.xml', agents);
  if (config === undefined) throw new Error(`${formatProblems(problems).join('\n')}\n${result.xml}`);
  return config;
}

/** Imports haresources lines for the sample nodes and returns the services. */
export function services(lines: string, options: Partial<ImportOptions> = {}): ClusterConfig['services'] {
  return imported(runImport(HA_CF, lines, options)).services;
}
