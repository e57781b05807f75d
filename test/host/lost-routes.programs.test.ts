/** A link loses and regains its interface, route or address. Uses the real kernel in a network namespace. */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

/** The `ip` arguments that cause and repair each fault. */
const FAULTS: readonly (readonly [fault: string, repair: string])[] = [
  ['link set a0 down', 'link set a0 up'],
  ['route del 10.99.0.0/24', 'route add 10.99.0.0/24 dev a0 src 10.99.0.1'],
  ['route add unreachable 10.99.0.2/32', 'route del unreachable 10.99.0.2/32'],
  ['addr del 10.99.0.1/24 dev a0', 'addr add 10.99.0.1/24 dev a0'],
  [
    'link del a0',
    'link add a0 type veth peer name b0; link set b0 up; addr add 10.99.0.1/24 dev a0; link set a0 arp off up',
  ],
];

const PROGRAM = `
  import { execFileSync } from "node:child_process";
  import { createDatagrams } from "#src/host/datagrams.ts";
  const ip = (lines) => {
    for (const line of lines.split("; ")) execFileSync("ip", line.split(" "));
  };
  const open = async (net) => {
    const errors = [];
    const failed = (error) => errors.push(error.code);
    const socket = await createDatagrams().open({ host: net + ".1", port: 694 }, () => {}, failed, () => {});
    return { errors, beat: () => socket.send(Buffer.from("beat"), { host: net + ".2", port: 694 }) };
  };
  const lost = await open("10.99.0");
  const fine = await open("10.99.1");
  /** Beats until the link has failed, or not failed, for some beats in a row. */
  const beatUntil = async (fails) => {
    for (let row = 0; row < 6; ) {
      const before = lost.errors.length;
      lost.beat();
      fine.beat();
      await new Promise((next) => setTimeout(next, 2));
      row = lost.errors.length > before === fails ? row + 1 : 0;
    }
  };
  for (const [fault, repair] of JSON.parse(process.argv[1])) {
    ip(fault);
    await beatUntil(true);
    ip(repair);
    await beatUntil(false);
    console.log(fault);
  }
  console.log("errors of the other link:", fine.errors.length);
  process.exit();
`;

test.runIf(process.getuid?.() === 0).each([0, 1])(
  'a link without interface, route or address fails alone, and works again afterwards (ip_nonlocal_bind=%i)',
  (nonlocal) => {
    const script = `
      mount -t proc proc /proc
      echo ${nonlocal} > /proc/sys/net/ipv4/ip_nonlocal_bind
      for n in 0 1; do
        ip link add a$n type veth peer name b$n
        ip link set b$n up
        ip addr add 10.99.$n.1/24 dev a$n
        ip link set a$n arp off up
      done
      exec "$0" --input-type=module -e '${PROGRAM}' "$1"`;
    const output = execFileSync(
      'unshare',
      ['--net', '--mount', '--pid', '--fork', 'sh', '-ec', script, process.execPath, JSON.stringify(FAULTS)],
      { encoding: 'utf8', timeout: 60_000 },
    );
    expect(output.trim().split('\n')).toEqual([
      ...FAULTS.map(([fault]) => fault),
      'errors of the other link: 0',
    ]);
  },
);
