/** Reads the services of a file for `picket test`, tolerating errors where possible. */
import { agents } from '#src/agents/registry.ts';
import type { ControlClient } from '#src/api/client.ts';
import type { Files } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { suggestion } from '#src/base/suggest.ts';
import { loadServices, type ServicesOfFile } from '#src/config/load-services.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { formatProblems } from '#src/config/reading/report.ts';
import { serviceId, serviceNear } from '#src/config/services/no-service.ts';
import { readConfig } from '../shared/given-file.ts';
import { CliError } from '../shared/run.ts';
import { printError } from '../shared/terminal.ts';

/**
 * Prints errors to standard error, and leaves warnings to `picket check`. Throws CliError if the file is missing, is
 * not XML or has no `<cluster>`. With `strict`, any error is fatal.
 */
export async function readTestFile(files: Files, path: string, strict = false): Promise<ServicesOfFile> {
  const found = loadServices(await readConfig(files, path), path, agents);
  const errors = found.problems.filter(({ severity }) => severity === 'error');
  for (const line of formatProblems(errors)) printError(oneLine(line));
  if (!found.complete) throw new CliError(`cannot parse ${path}`);
  if (strict && errors.length > 0)
    throw new CliError(`nothing was done because ${path} has errors (see above)`);
  return found;
}

/**
 * Finds a service by its ID, such as `service:web` or just `web`. With `instances="all"`, it returns the instance for
 * the node `here`, or else the first one. Throws a CliError with suggestions if the service does not exist.
 */
export function findService(
  { services }: ServicesOfFile,
  wanted: string,
  path: string,
  here?: string,
): ServiceConfig {
  const id = serviceId(wanted);
  const instances = services.filter(({ instanceOf }) => instanceOf === id);
  const found =
    services.find((service) => service.id === id) ??
    instances.find((service) => service.id === `${id}@${here}`) ??
    instances[0];
  if (found !== undefined) return found;
  const near = serviceNear(id, services);
  const ids = services.map((service) => service.id);
  const others = ids.length === 0 ? 'the file defines no services' : suggestion(id, ids);
  throw new CliError(`${path} has no ${id} (${near === undefined ? others : `did you mean "${near}"?`})`);
}

/**
 * Returns the path of the daemon's copy of the version that the service was started with. This host's cluster.xml may
 * be a draft, and a service that failed to stop still uses the previous version.
 */
export async function activeConfigFile(
  client: Pick<ControlClient, 'config'>,
  files: Files,
  wanted: string,
): Promise<string> {
  const { stored, changing, version } = await client.config.show();
  if (stored === undefined)
    throw new CliError('this picketd does not report where it stores cluster.xml. Specify a file');
  const id = serviceId(wanted);
  if (!changing.includes(id)) return stored;
  const before = (await client.config.history()).find((one) => one.version < version);
  const earlier = before && (await client.config.show(before.version)).stored;
  if (earlier === undefined) return stored;
  const { services } = await readTestFile(files, earlier);
  return services.some((service) => service.id === id) ? earlier : stored;
}
