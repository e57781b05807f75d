/** Collects the host checks for a cluster.xml. The result is plain data, so that this can run in a worker thread. */
import type { AgentRegistry } from '#src/config/agent.ts';
import type { DeviceUse, FencePlaces } from '#src/config/fencing/fence-places.ts';
import type { ClusterConfig, ConfigProblem, ServiceConfig } from '#src/config/model.ts';
import { createProblems, type Place } from '#src/config/reading/problems.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { secretsOf } from '#src/config/secrets/redactor.ts';
import { secretAttributes } from '#src/config/secrets/secrets.ts';
import type { XmlElement } from '#src/config/xml/element.ts';
import { parseXml } from '#src/config/xml/parse.ts';
import { checkFenceDelay } from '#src/fencing/delay-check.ts';
import { collectRequirements } from './collect-requirements.ts';
import { resourcePlaces } from './places.ts';
import type { Requirement } from './requirements.ts';

export interface HostQuestions {
  /** The file name to use in problem reports. */
  readonly file: string;
  readonly cluster: string;
  /** This host's node name. If the host is not a node, this is undefined and only fencing is checked. */
  readonly node: string | undefined;
  readonly uses: readonly DeviceUse[];
  readonly wanted: readonly Requirement[];
  readonly services: readonly ServiceConfig[];
  /** Positions of the resources' addresses in the file, by resource ID. */
  readonly addresses: ReadonlyMap<string, Place>;
  /** Problems that do not depend on the host: reported once, not for each host. */
  readonly problems: readonly ConfigProblem[];
  /** Secrets that must not appear in any message. */
  readonly secrets: readonly string[];
}

export interface ReadText {
  readonly text: string;
  readonly file: string;
  readonly config: ClusterConfig;
  readonly fencePlaces: FencePlaces;
  /** The parsed text, if available. */
  readonly root?: XmlElement | undefined;
}

export function questionsOf(
  { text, file, config, fencePlaces, root }: ReadText,
  agents: AgentRegistry,
  node: string | undefined,
): HostQuestions {
  const problems = createProblems(file);
  checkFenceDelay(config, fencePlaces, problems);
  const { uses } = fencePlaces;
  const about = { file, cluster: config.name, uses, problems: problems.list };
  const secrets = secretsOf(text, secretAttributes(agents));
  const self = config.nodes.find(({ name }) => name === node);
  const cluster = root ?? parseXml(text, file).root;
  if (self === undefined || cluster === undefined)
    return { ...about, secrets, node: undefined, wanted: [], services: [], addresses: new Map() };
  const placeOf = resourcePlaces(cluster, agents);
  const resources = config.services.flatMap(startOrder);
  return {
    ...about,
    secrets,
    node: self.name,
    services: config.services,
    wanted: collectRequirements({ cluster, config, uses }, agents, self.id),
    addresses: new Map(resources.map(({ id }) => [id, placeOf(id, 'address', 'ip', 'ipv6addr')])),
  };
}
