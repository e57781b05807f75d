/** Blocked TCP ports: the periodic probe, the tests of `picket doctor`, and the suggested firewall commands. */
import { describe, expect, test } from 'vitest';
import type { NeededPort } from '#src/api/types/host-facts.ts';
import { HostError, type ProbeResult, type Probes } from '#src/base/ports.ts';
import type { PortReply } from '#src/cluster/base/call-schemas.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import { firewallOf } from '#src/preflight/firewall.ts';
import { createPortResponder, testPorts } from '#src/reporting/links/port-tests.ts';
import { createPortWatch } from '#src/reporting/links/port-watch.ts';
import { POLL_MS } from '#src/reporting/part.ts';
import { lineOf } from '#src/views/doctor/finding.ts';
import { healthyPorts, portFindings } from '#src/views/doctor/ports.ts';
import { decodeHeartbeat, encodeHeartbeat } from '#src/wire/heartbeat-codec.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { heartbeat } from '#test/membership/support/samples.ts';

describe('the periodic probe', () => {
  /** Two nodes that exchange heartbeats. `state.result` is the result of a connection to n2. */
  function pair() {
    const clock = manualClock();
    const state = { result: 'open' as ProbeResult, heardAt: Infinity, probes: 0, rejects: false };
    const sent = new Map([1, 2].map((id) => [id, heartbeat()]));
    const nodes = [1, 2].map((self) => {
      const events: string[] = [];
      const peer = (): PeerView => {
        const silentFor = Math.max(0, clock.now() - state.heardAt);
        const last = decodeHeartbeat(encodeHeartbeat(sent.get(3 - self) ?? heartbeat()));
        const links = [{ up: true, silentFor, reason: '' }];
        return {
          id: 3 - self,
          state: 'up',
          incarnation: undefined,
          heartbeat: last,
          silentFor,
          unheardFor: 0,
          links,
        };
      };
      const watch = createPortWatch({
        self,
        clock,
        peers: () => [peer()],
        nodeName: (id) => `n${id}`,
        address: (id) => ({ link: 'lan', ip: `10.0.0.${id}`, port: 6940 }),
        async connect() {
          state.probes++;
          return self === 1 ? state.result : 'open';
        },
        rejectedFor: () => (self === 1 && state.rejects ? 0 : undefined),
        detectFirewall: async () => (self === 2 ? 'nft inet f i' : 'firewalld'),
        announce: (fields) => void sent.set(self, heartbeat(fields)),
        emit: ({ name, message }) => void events.push(`${name} ${message}`),
      });
      watch.start();
      return { watch, events };
    });
    async function run(seconds: number): Promise<void> {
      for (let second = 0; second < seconds; second++) {
        await Promise.resolve();
        // The core notifies the reporter while a heartbeat is rejected or reports a blocked port.
        if (state.rejects || sent.get(1)?.blocked) for (const { watch } of nodes) watch.follow();
        if (clock.now() % POLL_MS === 0) for (const { watch } of nodes) watch.poll();
        clock.advance(1_000);
      }
    }
    const warnings = () => nodes.map(({ watch }) => watch.warnings().map(({ text }) => text));
    return { state, nodes, run, warnings, clock };
  }

  test('both nodes report a port that is blocked in one direction, and its recovery', async () => {
    const { state, nodes, run, warnings } = pair();
    await run(60);
    expect(state.probes).toBeLessThanOrEqual(10);
    state.result = 'timed-out';
    await run(40);
    const cause = 'n1 cannot connect to n2 on 6940/tcp (10.0.0.2: timed out)';
    for (const [text] of warnings()) {
      expect(text).toContain(cause);
      expect(text).toContain('on n2: nft insert rule inet f i tcp dport 6940 accept');
    }
    state.result = 'open';
    await run(10);
    expect(warnings()).toEqual([[], []]);
    for (const { events } of nodes)
      expect(events).toEqual([
        expect.stringContaining(`link.fault ${cause}`),
        expect.stringContaining('link.ok'),
      ]);
  });

  test('a daemon that has just died is not reported as a firewall', async () => {
    const { state, nodes, run, clock } = pair();
    await run(5);
    Object.assign(state, { result: 'refused', rejects: true, heardAt: clock.now() });
    await run(60);
    expect(nodes.flatMap(({ events }) => events)).toEqual([]);
  });

  test.each([true, false])('a requested probe blames a firewall only if the peer runs: %s', async (runs) => {
    const { state, nodes, run, clock } = pair();
    await run(5);
    Object.assign(state, { result: 'refused', heardAt: runs ? Infinity : clock.now() });
    const refreshed = nodes[0]?.watch.refresh();
    for (let step = 0; step < 3; step++) {
      await new Promise(setImmediate);
      clock.advance(1_000);
    }
    await refreshed;
    expect(nodes[0]?.events).toHaveLength(Number(runs));
  });

  test('both nodes report rejected heartbeats on a link that is up', async () => {
    const { state, run, warnings } = pair();
    await run(21);
    state.rejects = true;
    await run(20);
    const text = expect.stringMatching(
      /from n1 to n2 on 6940\/udp.*on n2: nft insert rule inet f i udp dport 6940/,
    );
    expect(warnings()).toEqual([[text], [text]]);
  });

  test('a local error is no evidence', async () => {
    const { state, run, warnings } = pair();
    state.result = 'untested';
    await run(60);
    expect(warnings()).toEqual([[], []]);
  });
});

describe('doctor', () => {
  interface Setup {
    /** What the firewall of n2 does with connections to the port. */
    readonly firewall?: ProbeResult;
    /** Whether the real service listens on both nodes. */
    readonly isListening?: boolean;
    readonly isConnected?: boolean;
    readonly isMigrating?: boolean;
  }

  async function examine(port: Pick<NeededPort, 'purpose' | 'port' | 'test' | 'resource'>, setup: Setup) {
    const listeners = new Set<string>();
    let strays = 0;
    const probes: Probes = {
      async connect(_, { host }) {
        if (host === '10.0.0.2' && setup.firewall !== undefined) return setup.firewall;
        if (setup.isListening) strays++;
        return setup.isListening || listeners.has(host) ? 'open' : 'refused';
      },
      sourceFor: async ({ host }) => (host === '10.0.0.2' ? '10.0.0.1' : '10.0.0.2'),
      async listen({ host }) {
        if (setup.isListening) throw new HostError('EADDRINUSE', 'in use');
        listeners.add(host);
        return () => void listeners.delete(host);
      },
    };
    const members = new Map(
      [1, 2].map((id) => {
        const sources = [{ node: `n${3 - id}`, isConnected: setup.isConnected === true }];
        const needed = [{ ...port, host: `10.0.0.${id}`, sources }];
        const list = async (): Promise<PortReply> => ({ needed, firewall: 'ufw' });
        return [`n${id}`, createPortResponder(probes, manualClock(), list)];
      }),
    );
    const isMigrating = setup.isMigrating === true;
    const report = await testPorts(
      ['n1', 'n2'],
      async (node, request) => members.get(node)?.(request),
      isMigrating,
    );
    expect([...listeners]).toEqual([]);
    const findings = portFindings(report).map(({ text, steps }) => `${text} | ${lineOf(steps)}`);
    return { findings, well: healthyPorts(report)[0]?.text, strays };
  }

  const DRBD = { purpose: 'drbd', resource: 'r0', port: 7789, test: 'unused' } as const;
  const RANGE = { purpose: 'migration-data', port: 49152, test: 'reserve' } as const;

  test('a port without a listener is open', async () => {
    expect(await examine(DRBD, {})).toMatchObject({
      findings: [],
      well: '7789/tcp is open between the nodes',
    });
  });

  test.each([
    ['refused', 'refused'],
    ['rejected', 'rejected'],
    ['timed-out', 'timed out'],
  ] as const)('a filtered port is reported: %s', async (firewall, how) => {
    expect((await examine(DRBD, { firewall })).findings).toEqual([
      `n1 cannot connect to n2 on 7789/tcp (10.0.0.2: ${how}), which DRBD r0 needs | ufw allow from 10.0.0.1 to any port 7789 proto tcp`,
    ]);
  });

  test('the fix opens the whole migration range', async () => {
    expect((await examine(RANGE, { firewall: 'rejected' })).findings.join()).toContain(
      'ufw allow from 10.0.0.1 to any port 49152:49215 proto tcp',
    );
  });

  test('DRBD is never probed while it listens', async () => {
    const waiting = { ...DRBD, test: 'waiting' } as const;
    expect(await examine(waiting, { isListening: true, isConnected: true })).toMatchObject({
      findings: [],
      strays: 0,
    });
    const { findings, strays } = await examine(waiting, { isListening: true });
    expect([findings.length, strays]).toEqual([2, 0]);
    expect(findings.join()).toContain('a firewall may block 7789/tcp from n1 to n2');
  });

  test.each([{ isListening: true }, { isMigrating: true }])(
    'a migration is not disturbed: %o',
    async (setup) => {
      expect(await examine(RANGE, setup)).toEqual({
        findings: [],
        strays: 0,
        well: '49152-49215/tcp could not be tested',
      });
    },
  );
});

test.each([
  ['inet filter', 'input', 'policy drop;', 'nft inet filter input'],
  ['inet f', 'i', 'policy accept;\n\t\treject with icmpx admin-prohibited', 'nft inet f i'],
  ['inet firewalld', 'filter_INPUT', 'policy accept;', 'firewalld'],
  ['ip filter', 'INPUT', 'policy drop;', 'iptables'],
  ['ip filter', 'INPUT', 'policy accept;\n\t\tcounter jump LIBVIRT_INP', undefined],
])('the firewall with table %s and chain %s (%#)', (table, chain, rules, expected) => {
  const forward = '\tchain other {\n\t\ttype filter hook forward priority filter; policy drop;\n\t}\n';
  const input = `\tchain ${chain} {\n\t\ttype filter hook input priority filter; ${rules}\n\t}\n`;
  expect(firewallOf(`table ${table} {\n${forward}\n${input}}\n`)).toBe(expected);
});
