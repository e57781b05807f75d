/** Why a plan lacks a result of the readiness check or of a migration test. */

/** The reason for a command that has received no result from the node's readiness part. */
export function readinessUnavailable(node: string): string {
  return `the readiness check is unavailable on ${node} (see picket status)`;
}

export function untestedMigration(from: string): string {
  return `${from} did not complete the test of its live migrations, so they may fail`;
}
