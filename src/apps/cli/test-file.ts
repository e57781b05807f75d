/** Reads a file for `picket test`, as far as it can be read, and finds the wanted service in it. */
import { agents } from '#src/agents/registry.ts';
import type { ControlClient } from '#src/api/client.ts';
import { oneLine } from '#src/config/harmless.ts';
import { loadServices, type ServicesOfFile } from '#src/config/load-services.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { serviceId, serviceNear } from '#src/config/no-service.ts';
import { formatProblems } from '#src/config/report.ts';
import { suggestion } from '#src/config/suggest.ts';
import type { Files } from '#src/host/ports.ts';
import { readConfig } from './given-file.ts';
import { CliError } from './run.ts';
import { printError } from './terminal.ts';

/**
 * Errors are printed to standard error; warnings are for `picket check`. Throws CliError when there is nothing to go
 * on with: no such file, no XML, no `<cluster>`; with `strict` for any error.
 */
export async function readTestFile(files: Files, path: string, strict = false): Promise<ServicesOfFile> {
  const found = loadServices(await readConfig(files, path), path, agents);
  const errors = found.problems.filter(({ severity }) => severity === 'error');
  for (const line of formatProblems(errors)) printError(oneLine(line));
  if (!found.complete) throw new CliError(`${path} can't be read`);
  if (strict && errors.length > 0) throw new CliError(`nothing was done: ${path} has errors (see above)`);
  return found;
}

/**
 * Finds a service by its id, `service:web`, or `web` for short. One with `instances="all"` is that of the node `here`,
 * else the first. Throws CliError that says what there is.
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
  const others = ids.length === 0 ? 'it has no services at all' : suggestion(id, ids);
  throw new CliError(`${path} has no ${id} (${near === undefined ? others : `did you mean "${near}"?`})`);
}

/**
 * The daemon's own copy of the version by which that service was started: this host's cluster.xml may be somebody's draft, and a
 * service that could not be stopped has not followed a change.
 */
export async function fileInForce(
  client: Pick<ControlClient, 'config'>,
  files: Files,
  wanted: string,
): Promise<string> {
  const { stored, changing, version } = await client.config.show();
  if (stored === undefined)
    throw new CliError('this picketd does not say where it keeps cluster.xml: name a file');
  const id = serviceId(wanted);
  if (!changing.includes(id)) return stored;
  const before = (await client.config.history()).find((one) => one.version < version);
  const earlier = before && (await client.config.show(before.version)).stored;
  if (earlier === undefined) return stored;
  const { services } = await readTestFile(files, earlier);
  return services.some((service) => service.id === id) ? earlier : stored;
}
