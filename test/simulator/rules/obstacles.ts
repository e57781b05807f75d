/** Derives from the simulated world whether a service has no node to run on, so that L1 need not believe the status. */

import type { ServiceConfig } from '#src/config/model.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import type { World } from '#test/simulator/world-type.ts';
import { conflicts, yields } from './stop-invariants.ts';

/** `awaitsOperator` returns the nodes on which a frozen or failed service may still run, and undefined for any other. */
export function hasNoEligibleNode(
  { config, where, memory }: World,
  id: string,
  awaitsOperator: (service: string) => readonly number[] | undefined,
): boolean {
  const own = config.services.find((one) => one.id === id);
  const group = config.services.filter(
    (one) => one === own || (one.keepTogether !== undefined && one.keepTogether === own?.keepTogether),
  );
  const occupied = (service: string): readonly number[] => [
    ...where(service),
    ...(awaitsOperator(service) ?? []),
  ];

  function lacksDependency({ depend, dependMode }: ServiceConfig, node: number): boolean {
    const provides = (one: ServiceConfig): boolean =>
      awaitsOperator(one.id) === undefined &&
      where(one.id).some((at) => at === node || (dependMode === 'soft' && one.instanceOf === undefined));
    return depend.some(
      (needed) => !config.services.some((one) => [one.id, one.instanceOf].includes(needed) && provides(one)),
    );
  }

  function isBlocked(node: number): boolean {
    const residents = config.services.filter((one) => occupied(one.id).includes(node));
    const gives = (one: ServiceConfig): boolean => group.some((member) => yields(config, one, member));
    // A yielder is an obstacle only if it needs an operator.
    if (residents.some((one) => gives(one) && awaitsOperator(one.id) !== undefined)) return true;
    const staying = residents.filter((one) => !gives(one));
    const needed = new Set([...staying, ...group].map((one) => one.id));
    return (
      !memory.fits([...needed], node) ||
      group.some(
        (member) =>
          !mayRunOn(member, config, node) ||
          occupied(member.id).some((other) => other !== node) ||
          lacksDependency(member, node) ||
          staying.some(
            (other) => other !== member && (conflicts(member, other) || yields(config, member, other)),
          ),
      )
    );
  }

  return config.nodes.every((node) => isBlocked(node.id));
}
