/** The periodic comparison of the copies with the kernel's DRBD, and the repair that the manual describes. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { guestsOn, peerOf } from '#test/lab/pair/pair.ts';
import { asOperator } from './bare-hosts.ts';
import { statusWhen } from './cluster.ts';
import { obtainVirtualPair, type VirtualPair } from './virtual-pair.ts';

const BLOCK = 1_500;
/** Three comparisons, which alternate with those of the other disk. */
const WITHIN = 15 * 60_000;
let pair: VirtualPair;

beforeAll(async () => {
  pair = await obtainVirtualPair('witness');
}, 3_600_000);
afterAll(() => pair?.destroy());

const ownerOfWeb = async () => ((await guestsOn(pair, 'n1')).includes('web0') ? 'n1' : 'n2');
const findings = ({ conditions = [] }: StatusDocument) =>
  conditions.filter(({ code }) => code.startsWith('drbd.') || code === 'guest.io-fault');
const isHealthy = (status: StatusDocument) =>
  status.readiness?.state === 'ready' && findings(status).length === 0;
const healthy = () => statusWhen(pair.lab, 'n2', 'a healthy pair', isHealthy, WITHIN);

function setVerifyInterval(interval: string) {
  return pair.shell(
    'n1',
    `version=$(sed -En 's/.*config_version="([0-9]+)".*/\\1/p' /etc/picket/cluster.xml)
     sed -E 's/ verify_interval="[^"]*"//; s/<rm /&verify_interval="${interval}" /; s/(config_version=")[0-9]+/\\1'$((version + 1))/ /etc/picket/cluster.xml >/run/next.xml
     picket config push /run/next.xml`,
  );
}

test(
  'a damaged copy is reported until it is repaired',
  async () => {
    await healthy();
    const standby = peerOf(await ownerOfWeb());
    await setVerifyInterval('60s');
    try {
      await pair.shell(
        standby,
        `dd if=/dev/urandom of="$(drbdadm sh-ll-dev web0)" bs=4k seek=${BLOCK} count=1 oflag=direct`,
      );
      try {
        const status = await statusWhen(
          pair.lab,
          'n2',
          'the difference',
          (one) => findings(one).length > 0,
          WITHIN,
        );
        expect(findings(status)).toMatchObject([
          {
            code: 'drbd.copies-differ',
            resource: 'web0',
            cause: expect.stringContaining(`byte ${BLOCK * 4096} `),
          },
        ]);
      } finally {
        const output = await asOperator(pair.lab, 'picket disk verify web0 --yes 2>&1 || true');
        await pair.shell(standby, 'drbdadm disconnect web0 && drbdadm connect web0');
        expect.soft(output).toContain('the copies differ in 4 KiB');
      }
      await healthy();
    } finally {
      await setVerifyInterval('720h');
    }
    expect(await asOperator(pair.lab, 'picket disk verify web0 --yes')).toContain('the copies are identical');
  },
  3 * WITHIN,
);

test(
  'a verification affects neither the readiness nor a migration',
  async () => {
    await healthy();
    const owner = await ownerOfWeb();
    const idle = 'while grep -q cs:Verify /proc/drbd; do sleep 1; done';
    try {
      await pair.shell(
        owner,
        `${idle}; minor=$(drbdadm sh-minor web0)
       drbdsetup disk-options $minor --c-plan-ahead=0 --resync-rate=48k; drbdsetup verify $minor --start=0`,
      );
      await healthy();
      await pair.shell(owner, `grep cs:VerifyS /proc/drbd; picket migrate web0 ${peerOf(owner)}`);
      expect(await ownerOfWeb()).toBe(peerOf(owner));
    } finally {
      await pair.shell(owner, `${idle}; drbdadm adjust web0`);
    }
    await healthy();
  },
  3 * WITHIN,
);
