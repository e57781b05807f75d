/** Shared by the tests with three and five members: setup, teardown and common assertions. */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFailed } from 'vitest';
import type { Fault } from '#test/lab/faults.ts';
import { labMissing } from '#test/lab/lab.ts';
import { until } from '#test/lab/until.ts';
import { bootMembers, DEADTIME_MS, type Members } from './members.ts';
import { overlaps } from './witnessed.ts';

export interface Roles {
  readonly coordinator: string;
  /** A member that is not the coordinator. */
  readonly member: string;
  /** All but the coordinator. */
  readonly followers: readonly string[];
  /** All but `member`. */
  readonly others: readonly string[];
}

export interface MemberFixture {
  readonly members: Members;
  roles(): Promise<Roles>;
  /**
   * Runs `work`, waits until the cluster has settled, and asserts that no service was moved or restarted and no node was
   * fenced. Resolves with whether the view is unchanged.
   */
  undisturbed(work: () => Promise<void>): Promise<{ readonly sameView: boolean }>;
  /** Applies exactly these faults for twice the deadtime. */
  faultsForAWhile(faults: readonly Fault[]): Promise<void>;
  /** Runs `work` while these nodes cannot boot, then boots them and waits until the cluster has settled. */
  withoutReboot(nodes: readonly string[], work: () => Promise<void>): Promise<void>;
  /** Asserts that no service has started since then. Services may have stopped. */
  nothingNewSince(then: ReadonlyMap<string, string>): Promise<void>;
  /** Restarts each daemon in turn, and waits each time until every service has failed back. */
  rollingRestart(): Promise<void>;
  /** Runs `work`, waits until the node's daemon has exited, and resolves with its exit code. */
  endOf(node: string, work: () => Promise<void>): Promise<string>;
}

const missing = await labMissing();

/**
 * Call this once per test file. Each test begins with all nodes as members and every service on its home node, and fails if
 * a service ever ran twice. `deadtime` is in ms.
 */
export function freshMembers(count: number, deadtime = DEADTIME_MS): MemberFixture {
  let members: Members | undefined;
  const lab = (): Members => {
    if (members === undefined) throw new Error('the nodes are not booted yet');
    return members;
  };
  beforeAll(async () => {
    if (missing === undefined) members = await bootMembers(count, deadtime);
  });
  beforeEach(async ({ skip }) => {
    skip(missing !== undefined, missing);
    onTestFailed(async () => console.error(await lab().logs()));
    await lab().settled();
  });
  afterEach(async () => {
    if (missing !== undefined) return;
    await lab().lab.setFaults([]);
    for (const node of lab().nodes) {
      await lab().lab.setStuck(node, false);
      await lab().lab.setBootDelay(node, 0);
    }
    expect(overlaps(await lab().runs())).toEqual([]);
  });
  afterAll(async () => members?.destroy());

  const fixture: MemberFixture = {
    get members() {
      return lab();
    },
    async roles() {
      const { nodes } = lab();
      const coordinator = await lab().coordinator();
      const followers = nodes.filter((node) => node !== coordinator);
      const member = followers.at(-1) ?? '';
      return { coordinator, member, followers, others: nodes.filter((node) => node !== member) };
    },
    async undisturbed(work) {
      const [first = ''] = lab().nodes;
      const epoch = async (): Promise<number | undefined> => (await lab().status(first)).view?.epoch;
      await lab().settled();
      const running = await lab().allRunning();
      const [since, before] = [Date.now(), await epoch()];
      await work();
      await lab().settled();
      expect(await lab().allRunning()).toEqual(running);
      expect(await lab().fencedSince(since)).toEqual([]);
      return { sameView: before === (await epoch()) };
    },
    async faultsForAWhile(faults) {
      await lab().lab.setFaults(faults);
      await sleep(2 * DEADTIME_MS);
      await lab().lab.setFaults([]);
    },
    async withoutReboot(nodes, work) {
      for (const node of nodes) await lab().lab.setBootDelay(node, 'never');
      await work();
      for (const node of nodes) await lab().lab.setBootDelay(node, 0);
      for (const node of nodes) await lab().lab.boot(node);
      await lab().settled();
    },
    async nothingNewSince(then) {
      for (const [service, where] of await lab().running()) expect(then.get(service)).toBe(where);
    },
    async rollingRestart() {
      for (const node of lab().nodes) {
        expect(await fixture.endOf(node, () => lab().signal(node, 'TERM'))).toBe('0');
        await lab().settled();
      }
    },
    async endOf(node, work) {
      const { length } = await lab().ends(node);
      await work();
      return await until('the end of the daemon', async () => (await lab().ends(node))[length]);
    },
  };
  return fixture;
}
