/** Connects both sides of the changes that proceed one node at a time. */
import type { HandlersOf } from '#src/api/operations.ts';
import { applyStep, type ConfigApplyDeps } from './config-apply.ts';
import { type ConfigParticipantDeps, createConfigParticipant } from './config-participant.ts';
import { createKeyParticipant, type KeyParticipantDeps } from './key-participant.ts';
import { rotateStep } from './key-rotate.ts';
import { createMembers } from './members.ts';

export interface RollingChanges extends HandlersOf<'rolling'> {
  /** Handles a member's `configure` request. Returns undefined if it has another topic. */
  answer(topic: string, argument: string): Promise<object> | undefined;
}

const CONFIG_TOPIC = 'apply';
const KEY_TOPIC = 'rotate';

export function createRollingChanges(
  deps: Omit<ConfigParticipantDeps & KeyParticipantDeps & ConfigApplyDeps, 'members' | 'localConfig'>,
): RollingChanges {
  const { localConfig } = deps.configManager;
  const config = createMembers(deps, CONFIG_TOPIC, createConfigParticipant({ ...deps, localConfig }));
  const key = createMembers(deps, KEY_TOPIC, createKeyParticipant(deps));
  return {
    applyConfig: (command) => applyStep({ ...deps, members: config }, command),
    rotateKey: (command) => rotateStep({ ...deps, members: key }, command),
    answer(topic, argument) {
      if (topic === CONFIG_TOPIC) return config.answer(JSON.parse(argument));
      return topic === KEY_TOPIC ? key.answer(JSON.parse(argument)) : undefined;
    },
  };
}
