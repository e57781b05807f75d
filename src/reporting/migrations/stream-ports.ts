/**
 * Tests the ports on which another node would receive the memory of a migrating guest. A firewall's refusal looks like a
 * closed port, so the target listens briefly.
 *
 * libvirt selects the lowest free port some time before QEMU binds it, and QEMU treats any connection as the migration.
 * A test therefore connects only to its own listener, and uses the first port only while no guest migrates to the target.
 */

import { canonicalIp } from '#src/base/address.ts';
import { type Host, isBlocked, type Probes, readTextOrEmpty } from '#src/base/ports.ts';
import { createQueue } from '#src/base/queue.ts';
import type { CallHandlers } from '#src/cluster/base/calls.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import {
  allowPort,
  type BlockedStream,
  cannotConnect,
  MIGRATION_PORTS,
} from '#src/conditions/blocked-ports.ts';
import type { NodeId } from '#src/membership/types.ts';
import { detectFirewall } from '#src/reporting/links/firewall.ts';
import { createPortResponder } from '#src/reporting/links/port-tests.ts';
import type { PartContext } from '../part.ts';

export interface StreamPortsDeps
  extends Pick<PartContext, 'self' | 'clock' | 'config' | 'ledger' | 'nodeName' | 'rpc'> {
  readonly probes: Probes;
  readonly ports: Pick<Host, 'commands' | 'files'>;
}

export interface StreamPorts {
  readonly answer: CallHandlers<'migration-port'>['migration-port'];
  /**
   * Tests one end of the range, or the port of a migration that has just failed. `data` is the destination of the stream,
   * such as `tcp://10.0.0.2`. Never rejects.
   */
  test(
    to: NodeId,
    data: string,
    end: 'first' | 'last' | 'failed',
  ): Promise<BlockedStream | 'open' | 'untested'>;
}

const MAX_SKIPPED = 32;

export function createStreamPorts(deps: StreamPortsDeps): StreamPorts {
  const { self, ports, nodeName } = deps;
  const sockets = createPortResponder(deps.probes, deps.clock, async () => ({}));
  /** A port has room for only one listener. */
  const inTurn = createQueue();

  function arrivals(node: NodeId): number {
    return deps.config().services.filter(({ id }) => serviceEntry(deps.ledger(), id)?.migration?.to === node)
      .length;
  }

  async function range(): Promise<readonly [first: number, last: number]> {
    const text = await readTextOrEmpty(ports.files, '/etc/libvirt/qemu.conf');
    const setting = (name: string): number =>
      Number(new RegExp(`^[ \\t]*migration_port_${name}\\s*=\\s*(\\d+)`, 'm').exec(text)?.[1]);
    return [setting('min') || MIGRATION_PORTS[0], setting('max') || MIGRATION_PORTS[1]];
  }

  /** Skips the ports that are in use, as libvirt does. GlusterFS, for example, has the same range. */
  async function listen(host: string, end: string, first: number, last: number): Promise<{ port?: number }> {
    // The ledger still lists the failed migration, whose port is known only if there is no other one.
    const lowest = (): number => (end === 'failed' && arrivals(self) === 1 ? first : first + arrivals(self));
    const from = end === 'failed' ? lowest() : end === 'first' ? first : last;
    const highest = Math.min(last, from + MAX_SKIPPED, 65_535);
    for (let port = from; port <= highest && from >= lowest(); port++)
      if ((await sockets({ step: 'listen', at: { host, port } })).isListening === true) return { port };
    return {};
  }

  const test: StreamPorts['test'] = async (to, data, end) => {
    // Picket never resolves host names.
    const host = canonicalIp(URL.parse(data)?.hostname.replaceAll(/[[\]]/g, '') ?? '');
    if (host === undefined) return 'untested';
    const opened = await deps.rpc().ask(to, 'migration-port', { host, end, step: 'listen' });
    if (opened instanceof Error || opened.port === undefined) return 'untested';
    const { port } = opened;
    const { result = 'untested', source } = await sockets({
      step: 'connect',
      at: { host, port },
      from: undefined,
    });
    const closed = await deps
      .rpc()
      .ask(to, 'migration-port', { host, end, port, step: isBlocked(result) ? 'diagnose' : 'close' });
    if (!isBlocked(result)) return result;
    // The target may have stopped in the meantime.
    if (closed instanceof Error) return 'untested';
    const node = nodeName(to);
    const blocked = cannotConnect({
      from: nodeName(self),
      to: node,
      port,
      attempts: [{ address: host, result }],
    });
    return {
      cause: `${blocked}, which live migration needs (ports ${opened.range})`,
      fix: allowPort({ node, port: opened.range, protocol: 'tcp', source, firewall: closed.firewall }),
    };
  };

  return {
    test: (...args) => inTurn(() => test(...args)),
    async answer({ host, end, step, port }) {
      const [first, last] = await range();
      const reply = { range: `${first}-${last}` };
      if (step === 'listen') return { ...reply, ...(await listen(host, end, first, last)) };
      if (port !== undefined) await sockets({ step: 'close', at: { host, port } });
      return step === 'close' ? reply : { ...reply, firewall: await detectFirewall(ports.commands) };
    },
  };
}
