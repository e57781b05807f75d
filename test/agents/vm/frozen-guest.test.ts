/** Which connections are closed when a migration stalls. The outputs of ss are those of Debian 12, with fewer fields. */
import { expect, it } from 'vitest';
import { watchStream } from '#src/agents/vm/frozen-guest.ts';
import { openGuest } from '#src/agents/vm/guest.ts';
import type { Millis } from '#src/base/ports.ts';
import type { Operation } from '#src/config/agent.ts';
import { LATE, type Script, type ScriptedLibvirt, scriptLibvirt } from './scripted-libvirt.ts';

const STREAM = {
  port: 40001,
  peer: '10.0.0.2:49152',
  pid: 70,
  queued: 9_000,
  received: 8,
  opened: 500,
  rate: 0,
};
type Socket = Partial<typeof STREAM>;

const FILES: Readonly<Record<string, string>> = {
  '/run/libvirt/qemu/g.pid': '70',
  '/proc/70/stat': `70 (qemu-system-x86) S ${'1 '.repeat(49)}\n`,
};

function ss(sockets: readonly Socket[], now: Millis, line: string): string {
  if (line.includes('--kill')) return 'ESTAB 0      9000 10.0.0.1:40001 10.0.0.2:49152\n';
  return sockets
    .map((one) => ({ ...STREAM, ...one }))
    .filter(({ opened }) => opened <= now)
    .map(({ port, peer, pid, queued, received, rate }) => {
      const owner = line.includes('--processes') ? ` users:(("qemu-system-x86",pid=${pid},fd=4))` : '';
      return `0      ${queued} 10.0.0.1:${port} ${peer}${owner}\n\t cubic rto:208 bytes_acked:${1 + rate * now} bytes_received:${received} segs_out:8\n`;
    })
    .join('');
}

/** A host whose QEMU does not respond, unless the script changes that. */
function host(sockets: readonly Socket[], script: Script = {}): ScriptedLibvirt {
  const world = scriptLibvirt({
    domstate: ['running (booted)'],
    domjobinfo: [LATE],
    ss: [(now, line) => ss(sockets, now, line)],
    ...script,
  });
  const { ports } = world.operation;
  const read = async (path: string) =>
    path in FILES ? new TextEncoder().encode(FILES[path]) : ports.files.read(path);
  const operation: Operation = { ...world.operation, ports: { ...ports, files: { ...ports.files, read } } };
  return { ...world, operation };
}

const RESPONDS = { domjobinfo: ['Job type: Unbounded\n'] };
const OWN = 'src 10.0.0.1:40001 and dst 10.0.0.2:49152';

it.each<readonly [string, readonly Socket[], Script, readonly string[]]>([
  ['a blocked monitor', [{}], {}, [OWN]],
  ['a pause for the switchover', [{}], { ...RESPONDS, domstate: ['paused (migrating)'] }, [OWN]],
  ['an idle second channel', [{}, { port: 40002, queued: 0 }], {}, [OWN, OWN.replace('40001', '40002')]],
  ["another guest's stream", [{ port: 40002, peer: '10.0.0.2:49153', pid: 7 }, {}], {}, [OWN]],
  ['a guest that still runs', [{}], RESPONDS, []],
  ['a slow stream', [{ rate: 1 }], {}, []],
  ['a source that has nothing to send', [{ queued: 0 }], {}, []],
  ['only the stream of another process', [{ pid: 700 }], {}, []],
  ['a connection from before the migration', [{ opened: 0 }], {}, []],
  ['a storage server on the same ports', [{ received: 4_096 }], {}, []],
])('selects the connections to close with %s', async (_name, sockets, script, expected) => {
  const world = host(sockets, script);
  const watch = watchStream(await openGuest(world.operation), new AbortController().signal);
  await world.advance(30_000);
  const closed = new Set(world.calls.flatMap((call) => /--kill (.*)/.exec(call)?.[1] ?? []));
  expect([[...closed], watch.hasAborted]).toEqual([expected, expected.length > 0]);
});

it('does not blame a firewall for a stall before the first progress report', async () => {
  // The kernel cannot close the connection, so the migration ends at its time limit.
  const world = host([], {
    migrate: [LATE],
    ss: [(now, line) => (line.includes('--kill') ? '' : ss([{}], now, line))],
  });
  const target = { nodeName: 'n2', addresses: ['10.0.0.2'], blockedPort: async () => 'allow the port' };
  const result = world.agent.migration?.migrate(world.operation, target, () => {});
  expect(await world.during(Promise.resolve(result))).toMatchObject({
    reason: expect.stringMatching(/^the migration timed out (?!.*allow the port)/),
  });
});
