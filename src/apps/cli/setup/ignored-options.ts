/** Reports the options of `picket init` that have no effect once cluster.xml exists. */
import { listed } from '#src/conditions/format.ts';
import { correctPassword } from '#src/conditions/reported-remedies.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { InitOptions } from './options.ts';

const NEW_CLUSTER_ONLY = [
  'bmc',
  'bmcUser',
  'bmcPasswordFile',
  'bmcAgent',
  'bmcOption',
  'pdu',
  'pduAgent',
  'pduUser',
  'pduPasswordFile',
  'pduOption',
  'watchdog',
  'watchdogFallback',
  'replicationLink',
  'witness',
  'alertMail',
  'name',
] as const satisfies readonly (keyof InitOptions)[];

/** These options are not an error, because repeating the original command resumes an interrupted setup. */
export function ignoredOptionLines(
  options: InitOptions,
  { nodes }: ClusterConfig,
  setsUpWitness: boolean,
): readonly string[] {
  const flags = NEW_CLUSTER_ONLY.filter((name) => options[name] !== undefined && options[name] !== false).map(
    (name) => `--${name.replace(/[A-Z]/g, '-$&').toLowerCase()}`,
  );
  if (typeof options.ping === 'string') flags.push('--ping');
  if (flags.length === 0) return [];
  const hasPassword = (options.bmcPasswordFile ?? options.pduPasswordFile) !== undefined;
  const hasFallback = options.pdu !== undefined || options.watchdogFallback === true;
  const remedies = [
    `to change a setting, run picket config edit`,
    ...(hasPassword ? correctPassword(nodes.flatMap(({ fence }) => fence)).map(({ text }) => text) : []),
    ...(options.witness === undefined || setsUpWitness
      ? []
      : [`to set up the witness, run picket witness add ${options.witness}`]),
    ...(options.alertMail === undefined ? [] : ['to add a recipient of alerts, run picket notify add mail']),
    ...(hasFallback ? ['to add a PDU or a watchdog method, see docs/power-loss.md'] : []),
  ];
  return [
    `These options are ignored because the cluster already exists: ${listed(flags)}`,
    ...remedies.map((remedy) => `  ${remedy}`),
  ];
}
