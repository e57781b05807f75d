/** A Redfish BMC in the test process, with fence devices that reach it. Its parts are in redfish/. */
import type { FenceDevice } from '#src/config/model.ts';
import { device } from '#test/fencing/support/world.ts';
import { type Certificate, CONTROLLER_PASSWORD, CONTROLLER_USER, type Controller } from './management.ts';
import { type RedfishOptions, type RedfishService, serveRedfish } from './redfish/serve.ts';

export interface RedfishBmc extends RedfishService, Controller {
  /** A device for the built-in driver that pins the current certificate. An undefined value removes an attribute. */
  readonly builtIn: (
    attributes?: Readonly<Record<string, string | undefined>>,
    timeout?: number,
  ) => FenceDevice;
}

/** `fence` returns a device for Debian's fence_redfish. */
export async function startRedfish(tls: Certificate, options: RedfishOptions = {}): Promise<RedfishBmc> {
  const service = await serveRedfish(tls, options);
  const login = {
    ip: options.address?.host ?? '127.0.0.1',
    ipport: String(service.port),
    username: options.account?.user ?? CONTROLLER_USER,
    password: options.account?.password ?? CONTROLLER_PASSWORD,
  };
  const deviceOf = (agent: string, own: Readonly<Record<string, string | undefined>>, timeout = 20_000) => {
    const entries = Object.entries({ ...login, ...own }).filter(([, value]) => value !== undefined);
    return device({ name: 'redfish-node2', agent, timeout, attributes: Object.fromEntries(entries) });
  };
  return {
    ...service,
    fence: (attributes, timeout) =>
      deviceOf(
        'fence_redfish',
        { ssl_insecure: '1', power_timeout: '2', shell_timeout: '15', ...attributes },
        timeout,
      ),
    builtIn: (attributes, timeout) =>
      deviceOf('fence_redfish_builtin', { ssl_fingerprint: service.fingerprint(), ...attributes }, timeout),
  };
}
