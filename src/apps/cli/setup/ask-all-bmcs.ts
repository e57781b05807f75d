/** Prompts once for the addresses and the login of all BMCs. Whatever remains open is asked for each BMC afterward. */
import { isProblem, type Problem, readIp } from '#src/admin/setup/answers.ts';
import type { GivenBmc } from '#src/admin/setup/detect-bmc.ts';
import { type Detection, detectBmc } from '#src/admin/setup/detect-bmc.ts';
import type { SetupHost } from '#src/admin/setup/hosts.ts';
import { type Asker, askFor } from '#src/apps/cli/shared/ask.ts';
import { listed } from '#src/conditions/format.ts';
import type { FencingDeps } from './fencing-deps.ts';

/** The address is `-` if the node has no BMC. */
export interface KnownBmc extends GivenBmc {
  /** Its findings have been reported. */
  readonly detection?: Detection;
  /** The fingerprints that the user has confirmed. */
  readonly confirmed?: readonly string[];
}

export async function askForAllBmcs(
  given: readonly GivenBmc[],
  hosts: readonly SetupHost[],
  { asker, probe, report }: FencingDeps & { readonly asker: Asker },
): Promise<readonly KnownBmc[]> {
  const bmcs = await Promise.all(
    (await withAddresses(given, asker)).map(
      async (bmc): Promise<KnownBmc> =>
        bmc.ip === '-' ? bmc : { ...bmc, detection: await detectBmc(bmc, bmc.ip ?? '', hosts, probe) },
    ),
  );
  for (const line of bmcs.flatMap(({ detection }) => detection?.lines ?? [])) report(`  ${line}`);
  const present = bmcs.filter(({ ip }) => ip !== '-');
  // The address of a silent BMC may be wrong, so the user confirms it before a password is sent there.
  if (present.some(({ detection }) => detection?.candidates.length === 0)) return bmcs;
  const user = present.some((bmc) => bmc.user === undefined)
    ? await asker.ask('BMC user', 'admin')
    : undefined;
  const named = bmcs.map((bmc) => ({ ...bmc, user: bmc.user ?? user }));
  const open = named.filter(({ ip, password }) => ip !== '-' && password === undefined);
  if (open.length < 2) return named;
  for (const bmc of open)
    for (const fingerprint of fingerprintsOf(bmc))
      report(`  SHA-256 fingerprint of the certificate of ${bmc.host.name}'s BMC: ${fingerprint}`);
  if (open.flatMap(fingerprintsOf).length > 0)
    asker.print(
      "Compare the fingerprints with the BMCs' web interfaces. Entering the password confirms them.",
    );
  const password = await asker.secret(
    'BMC password (not shown; press Enter to answer for each BMC separately)',
  );
  if (password === '') return named;
  return named.map((bmc) =>
    open.includes(bmc) ? { ...bmc, password, confirmed: fingerprintsOf(bmc) } : bmc,
  );
}

function fingerprintsOf({ detection }: KnownBmc): readonly string[] {
  return detection?.candidates.flatMap(({ unconfirmed }) => unconfirmed ?? []) ?? [];
}

async function withAddresses(bmcs: readonly GivenBmc[], asker: Asker): Promise<readonly GivenBmc[]> {
  const unknown = bmcs.filter(({ ip }) => ip === undefined);
  if (unknown.length === 0) return bmcs;
  const names = listed(unknown.map(({ host }) => host.name));
  const question =
    unknown.length === 1
      ? `Address of ${names}'s BMC (- if it has none)`
      : `Addresses of the BMCs of ${names}, in this order (- for a host without one)`;
  return askFor(asker, question, undefined, (answer): readonly GivenBmc[] | Problem => {
    const texts = answer.split(/[\s,]+/);
    if (texts.length !== unknown.length) return { problem: `enter one address for each host: ${names}` };
    const found = [...bmcs];
    for (const [index, bmc] of unknown.entries()) {
      const ip = texts[index] === '-' ? '-' : readIp(texts[index] ?? '');
      if (isProblem(ip)) return ip;
      // If two nodes shared a BMC, fencing would power off the wrong one.
      const owner = found.find((other) => other.ip === ip && ip !== '-');
      if (owner !== undefined) return { problem: `${ip} is the BMC of ${owner.host.name}` };
      found[bmcs.indexOf(bmc)] = { ...bmc, ip };
    }
    return found;
  });
}
