/** Connects both sides of the changes that proceed one node at a time. */

import type { HandlersOf } from '#src/api/operations.ts';
import type { CallHandlers } from '#src/cluster/base/calls.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { applyStep, type ConfigApplyDeps } from './config-apply.ts';
import { type ConfigParticipantDeps, createConfigParticipant } from './config-participant.ts';
import { createKeyParticipant, type KeyParticipantDeps } from './key-participant.ts';
import { rotateStep } from './key-rotate.ts';
import { createMembers } from './members.ts';

export interface RollingChanges extends HandlersOf<'rolling'> {
  readonly handlers: CallHandlers<'apply' | 'rotate'>;
  warnings(): readonly Condition[];
}

export function createRollingChanges(
  deps: Omit<ConfigParticipantDeps & KeyParticipantDeps & ConfigApplyDeps, 'members' | 'localConfig'>,
): RollingChanges {
  const { localConfig } = deps.configManager;
  const config = createMembers(
    deps,
    (id, message) => deps.rpc().ask(id, 'apply', message),
    createConfigParticipant({ ...deps, localConfig }),
  );
  const key = createMembers(
    deps,
    (id, message) => deps.rpc().ask(id, 'rotate', message),
    createKeyParticipant(deps),
  );
  return {
    applyConfig: (command) => applyStep({ ...deps, members: config }, command),
    rotateKey: (command) => rotateStep({ ...deps, members: key }, command),
    handlers: { apply: config.answer, rotate: key.answer },
    warnings: () =>
      deps.keys().isRotating && !deps.operations.current().some(({ kind }) => kind === 'key-rotate')
        ? [condition('key.rotation-unfinished', { node: deps.node.self.name })]
        : [],
  };
}
