/** Tests the connection that a migration opens to the target's libvirt, and suggests how to repair it. */
import { driverOf } from '#src/agents/vm/driver.ts';
import { hostOf, isEncrypted, mayTunnel } from '#src/agents/vm/encryption.ts';
import { type Route, routesTo } from '#src/agents/vm/migrate-command.ts';
import { hypervisorUri, migrationSettings } from '#src/agents/vm/settings.ts';
import type { PeerReach } from '#src/api/types/guest-checks.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { run } from '#src/conditions/step.ts';
import { migrationAddresses } from '#src/config/addresses/migration.ts';
import type { MigrationTarget } from '#src/config/agent.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { QEMU_URI } from '#src/libvirt/host-uri.ts';
import { type Answer, type VirshPorts, virshAt } from '#src/libvirt/virsh.ts';

export type ConnectionTest = Omit<PeerReach, 'node' | 'blocked'>;

/** The routes that a migration of a guest with these attributes tries in turn. `here` is this host's own URI. */
export function configuredRoutes(
  config: ClusterConfig,
  here: string,
  attributes: Readonly<Record<string, string>>,
  to: NodeConfig,
): readonly (Route & { readonly mayTunnel: boolean })[] {
  const driver = driverOf(hypervisorUri(attributes) ?? here);
  const target = { nodeName: to.name, addresses: migrationAddresses(config, to) };
  const settings = migrationSettings(attributes, driver);
  return routesTo(target, settings, driver).map((route) => ({
    ...route,
    mayTunnel: mayTunnel(route.uri, settings),
  }));
}

/** The URIs of libvirt on the target, in order of preference. */
export function migrationUris(
  here: string,
  attributes: Readonly<Record<string, string>>,
  target: MigrationTarget,
): readonly string[] {
  const driver = driverOf(hypervisorUri(attributes) ?? here);
  return routesTo(target, migrationSettings(attributes, driver), driver).map(({ uri }) => uri);
}

/**
 * Returns a test of whether the memory takes the tunnel, and so needs no port of its own. Each network is examined only
 * once. A route without `mayTunnel` has the default settings.
 */
export function createTunnelTest(
  isShared: MigrationTarget['isShared'],
): (route: Partial<Route> & { readonly uri: string; readonly mayTunnel?: boolean }) => Promise<boolean> {
  const networks = new Map<string, Promise<boolean> | undefined>();
  return async (route) => {
    if (!(route.mayTunnel ?? isEncrypted(route.uri))) return false;
    const host = hostOf(route.data);
    if (!networks.has(host)) networks.set(host, isShared?.(host));
    return (await networks.get(host)) === true;
  };
}

/** The document lists every machine type, and is too large to parse between heartbeats. */
function hostUuid(capabilities: Answer): string {
  return capabilities.kind === 'done' ? (/<host>\s*<uuid>([^<]+)/.exec(capabilities.stdout)?.[1] ?? '') : '';
}

/** Also detects cloned hosts. libvirt may take long to list its capabilities, which is no fault. Never rejects. */
export async function testMigrationTarget(ports: VirshPorts, uri: string): Promise<ConnectionTest> {
  const test = await testConnection(ports, uri);
  if (test.why !== '' || !uri.startsWith('qemu+')) return test;
  const [own, theirs] = await Promise.all(
    [QEMU_URI, uri].map((one) => virshAt(ports, one)(['capabilities']).then(hostUuid)),
  );
  return own !== '' && own === theirs
    ? { ...test, why: `both hosts have the libvirt UUID ${own}`, isSameHost: true }
    : test;
}

/** Never rejects. */
export async function testConnection(ports: VirshPorts, uri: string): Promise<ConnectionTest> {
  const answer = await virshAt(ports, uri)(['uri']);
  if (answer.kind !== 'silent')
    return { uri, why: answer.kind === 'done' ? '' : answer.message, timedOut: false };
  const { message, late, changedKey } = answer;
  return changedKey === undefined
    ? { uri, why: message, timedOut: late }
    : { uri, why: `the SSH host key of ${changedKey} has changed`, timedOut: false, changedKey };
}

/**
 * Returns a test of the URIs that a migration tries in turn. It resolves with undefined as soon as one works, and otherwise
 * with the failure to report. Each URI is tested only once, because a test may be an SSH login.
 */
export function createRouteTest(
  connect: (uri: string) => Promise<ConnectionTest>,
): (uris: readonly string[]) => Promise<ConnectionTest | undefined> {
  const tests = new Map<string, Promise<ConnectionTest>>();
  return async (uris) => {
    const failures: ConnectionTest[] = [];
    for (const uri of uris) {
      const attempt = tests.getOrInsertComputed(uri, connect);
      const result = await attempt;
      if (result.why === '') return undefined;
      if (result.isSameHost) return result;
      failures.push(result);
    }
    return failures.find(({ changedKey }) => changedKey !== undefined) ?? failures[0];
  };
}

export function connectionFault(
  from: string,
  to: string,
  test: ConnectionTest,
): { readonly cause: string; readonly fix: Advice; readonly timedOut: boolean } {
  const { uri, why, timedOut = false, isSameHost } = test;
  const cause = isSameHost
    ? `${from} cannot migrate guests to ${to}, because ${why}`
    : `${from} cannot connect to libvirt on ${to} (${uri}): ${why}`;
  return { cause, fix: connectionRemedy(from, test), timedOut };
}

export function connectionRemedy(
  from: string,
  { uri, why, changedKey, timedOut, isSameHost }: ConnectionTest,
): Advice {
  if (isSameHost)
    return advise`on ${from}, set host_uuid in /etc/libvirt/libvirtd.conf (or virtqemud.conf) to the output of uuidgen, and restart that daemon`;
  const works = advise`${run(from, 'virsh', '-c', uri, 'uri')} must succeed as root without prompting`;
  if (/^[a-z]+\+tls:/.test(uri) && timedOut !== true)
    return advise`install libvirt's certificates and enable its TLS socket on every node, or use another migrate_transport; on ${from}, ${works}`;
  const host = /^[a-z]+\+ssh:\/\/(?:[^@/]*@)?([^/]+)/.exec(uri)?.[1];
  if (host === undefined || timedOut === true) return advise`on ${from}: ${works}`;
  if (why.includes('ssh: connect to host '))
    return advise`check that sshd is running on ${host} and that no firewall blocks it; on ${from}, ${works}`;
  if (/virt-ssh-helper: cannot connect|unix connect failed/.test(why))
    return advise`start libvirt on ${host}; on ${from}, ${works}`;
  // ssh-copy-id also asks whether to accept an unknown host key.
  const login = run(from, 'ssh-copy-id', host);
  if (changedKey === undefined) return advise`on ${from} as root: ${login}; ${works}`;
  const forget = run(from, 'ssh-keygen', '-R', changedKey);
  return advise`if that key was replaced on purpose, run on ${from} as root: ${forget}; ${login}`;
}
