/** The resources of the Redfish test server, with live power states and the reset action. */
import type { Chassis } from '#test/lab/small-bmc/chassis.ts';
import type { Machine } from '../management.ts';
import { canonical, jsonBody, problem, type RedfishRequest, type Reply } from './http.ts';
import type { Quirks } from './quirks.ts';
import { at, RESET_ACTION, RESET_TYPES, type Resource, SERVICE_ROOT, type Tree } from './trees.ts';

type Power = Machine['power'];

const STATE = { on: 'On', off: 'Off' } as const;

export class Systems {
  /** The other systems with a reset action that have been powered off. */
  readonly othersOff = new Set<string>();
  readonly #tree: Tree;
  readonly #quirks: Quirks;
  readonly #machine: Machine;
  readonly #mains: Chassis | undefined;
  #transition: { readonly to: Power; readings: number } | undefined;
  #cached: { readonly power: Power; readings: number } | undefined;

  constructor(tree: Tree, quirks: Quirks, machine: Machine, mains: Chassis | undefined) {
    this.#tree = tree;
    this.#quirks = quirks;
    this.#machine = machine;
    this.#mains = mains;
  }

  /** The URI of the system that `machine` represents, which is the first one with a reset action. */
  get own(): string {
    return this.#resettable()[0] ?? '';
  }

  async get(uri: string): Promise<Reply> {
    const body = this.#tree[uri] ?? this.#tree[`${uri}/`];
    if (body === undefined) return problem(404, 'ResourceMissingAtURI');
    if (uri === this.own) return withState(body, await this.#reading(), this.#quirks.powerState);
    if (uri === this.#chassisOf(this.own)) {
      const inside = this.#resettable().filter((one) => one !== this.own && this.#chassisOf(one) === uri);
      const power = inside.some((one) => !this.othersOff.has(one)) ? 'on' : await this.#power();
      return withState(body, STATE[power], this.#quirks.chassisPowerState);
    }
    return this.othersOff.has(uri) ? withState(body, 'Off', undefined) : { status: 200, body };
  }

  async post(request: RedfishRequest): Promise<Reply> {
    const system = this.#resettable().find((uri) => this.#target(uri) === canonical(request.path));
    if (system === undefined) return problem(404, 'ResourceMissingAtURI');
    const type = at(jsonBody(request), 'ResetType');
    if (typeof type !== 'string' || !RESET_TYPES.includes(type))
      return problem(400, 'ActionParameterNotSupported');
    if (system === this.own) return this.#reset(type);
    if (powerAfter(type, this.othersOff.has(system) ? 'off' : 'on') === 'off') this.othersOff.add(system);
    else this.othersOff.delete(system);
    return { status: 204 };
  }

  async #reset(type: string): Promise<Reply> {
    const [quirks, machine] = [this.#quirks, this.#machine];
    machine.orders.push(type);
    if (machine.mood === 'refuses' || quirks.readOnly) return problem(403, 'InsufficientPrivilege');
    if (quirks.tooSoon !== undefined && quirks.tooSoon.times > 0) {
      quirks.tooSoon.times -= 1;
      return problem(quirks.tooSoon.status, 'ResourceInUse');
    }
    if (type === 'On' && this.#consume('refuseOn')) return problem(409, 'ResourceInUse');
    if (machine.mood === 'lies' || (type === 'On' && this.#consume('dropOn'))) return { status: 204 };
    const before = await this.#power();
    const to = powerAfter(type, before);
    if (to === before && quirks.redundantCommand !== undefined)
      return problem(quirks.redundantCommand, 'NoOperation');
    if (to !== before && this.#transition?.to !== to) {
      this.#cached = { power: before, readings: quirks.cachedReadings ?? 0 };
      this.#transition = { to, readings: quirks.transitionalReadings ?? 0 };
    }
    if (!this.#transition?.readings) await this.#switch(to);
    return { status: 204 };
  }

  async #reading(): Promise<string> {
    const [cached, transition] = [this.#cached, this.#transition];
    if (cached !== undefined && cached.readings > 0) {
      cached.readings -= 1;
      return STATE[cached.power];
    }
    if (transition === undefined) return STATE[await this.#power()];
    transition.readings -= 1;
    if (transition.readings === 0) await this.#switch(transition.to);
    return `Powering${STATE[transition.to]}`;
  }

  async #power(): Promise<Power> {
    if (this.#mains === undefined) return this.#machine.power;
    return (await this.#mains.isOn()) ? 'on' : 'off';
  }

  async #switch(power: Power): Promise<void> {
    this.#transition = undefined;
    this.#machine.power = power;
    await this.#mains?.set(power === 'on' ? 'power 1' : 'power 0');
  }

  #consume(quirk: 'refuseOn' | 'dropOn'): boolean {
    const left = this.#quirks[quirk] ?? 0;
    if (left > 0) this.#quirks[quirk] = left - 1;
    return left > 0;
  }

  #resettable(): readonly string[] {
    const members = at(this.#tree[`${SERVICE_ROOT}Systems`], 'Members');
    const uris = Array.isArray(members) ? members.map((member) => String(at(member, '@odata.id'))) : [];
    return uris.filter((uri) => this.#target(uri) !== undefined);
  }

  #target(system: string): unknown {
    return at(this.#tree[system], 'Actions', RESET_ACTION, 'target');
  }

  #chassisOf(system: string): unknown {
    return at(this.#tree[system], 'Links', 'Chassis', 0, '@odata.id');
  }
}

function powerAfter(type: string, before: Power): Power {
  if (type === 'Nmi') return before;
  if (type === 'PushPowerButton') return before === 'on' ? 'off' : 'on';
  return type === 'On' || type === 'ForceRestart' ? 'on' : 'off';
}

function withState(body: Resource, actual: string, replacement: string | null | undefined): Reply {
  const state = replacement === undefined ? actual : replacement;
  return { status: 200, body: { ...body, PowerState: state === 'missing' ? undefined : state } };
}
