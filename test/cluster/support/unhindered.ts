/** Nodes and a configuration that never prevent a start or a move, so that a test specifies only what it needs. */
import type { ServiceControllerDeps } from '#src/cluster/services/controller.ts';

export const UNHINDERED = {
  toLeave: () => new Set<number>(),
  standby: () => undefined,
  behind: () => undefined,
  almostReady: () => false,
  unready: () => ({}),
  needsPrerequisites: () => false,
  unhealthy: () => undefined,
  healthySince: () => 0,
  isChanging: () => false,
  heldBack: () => undefined,
  missed: () => undefined,
  maintenance: () => false,
  migratable: () => ({ can: false, why: 'nothing in it can migrate' }),
  canMoveExternally: () => false,
  mustLend: () => false,
  reportMigrationProgress: () => {},
} satisfies Partial<ServiceControllerDeps>;
