/** The reference pair with a witness and self-fencing: which faults reset a host, as its client sees them. */
import { describe, expect, test } from 'vitest';
import { NODES, RECOMMENDED } from '#test/simulator/pair/config.ts';
import { FAULTS } from '#test/simulator/pair/faults.ts';
import { runTrial, type Trial, UNAFFECTED } from '#test/simulator/pair/trial.ts';

async function passes(trial: Trial, node: number, wiring = RECOMMENDED): Promise<void> {
  const { violation, log } = await runTrial(trial, wiring, node, node);
  expect(violation, log.join('\n')).toBeUndefined();
}

describe.each(NODES)('on host %i', (node) => {
  test('the BMC timer reveals a kernel crash as quickly as without self-fencing', async () => {
    const crash = FAULTS.find(({ name }) => name === 'a kernel crashes') as Trial;
    await passes({ ...crash, needs: {} }, node);
  });

  test('no reset: all links fail for 8 s', async () => {
    const paused = { gap: 20_000 };
    const inject: Trial['inject'] = async ({ world, lan, run }) => {
      world.apply({ kind: 'isolate', node });
      world.apply({ kind: 'witness', node, up: false });
      lan.set(`host${node}`, 'down');
      await run(8_000);
      world.apply({ kind: 'heal' });
      world.apply({ kind: 'witness', node, up: true });
      lan.set(`host${node}`, 'forwarding');
    };
    await passes({ name: 'all links fail', inject, own: paused, others: paused }, node);
  });

  test('no reset: picketd restarts', async () => {
    const inject: Trial['inject'] = ({ world }) => world.apply({ kind: 'restart-daemon', node });
    await passes({ name: 'picketd restarts', inject, own: UNAFFECTED, others: UNAFFECTED }, node);
  });

  test('the peer is not reset if this host loses its cords while the peer restarts its daemon', async () => {
    const trial: Trial = {
      name: 'the cords are pulled during a restart of the peer',
      inject({ world }) {
        world.apply({ kind: 'kill-daemon', node: 3 - node, restart: true });
        world.apply({ kind: 'device', node, mode: 'shares-power' });
        world.apply({ kind: 'power-off', node });
      },
      undo: ({ world }) => world.apply({ kind: 'power-on', node }),
      own: { gap: 60_000, boots: true, moves: true },
      others: { gap: 60_000 },
      off: 'own',
    };
    await passes(trial, node, { ...RECOMMENDED, withoutLease: node === 2 });
  });

  test('a host without a daemon that an operator fences is reset before its guests start, if its BMC is unreachable', async () => {
    const trial: Trial = {
      name: 'picketd stays dead',
      async inject({ world, lan, run }) {
        lan.set(`bmc${node}`, 'down');
        world.apply({ kind: 'kill-daemon', node, restart: false });
        await run(20_000);
        world.apply({ kind: 'fence', node: 3 - node, target: node, action: 'reboot' });
      },
      undo: ({ lan }) => lan.set(`bmc${node}`, 'forwarding'),
      own: { gap: 15_000, boots: true, moves: true },
      others: { gap: 15_000 },
      off: 'own',
    };
    await passes(trial, node);
  });
});
