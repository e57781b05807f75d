/**
 * Plays a fence against a device that is only made up. A daemon may live for years before its first fence, and code that has not run
 * lately takes several times as long. It gets no port to the outside, so nothing can leave.
 */
import type { AgentMetadata } from '#src/fencing/agents/metadata.ts';
import { type Clock, type Command, type CommandOutcome, NO_LOG } from '#src/host/ports.ts';
import type { FenceRequest } from './fence-types.ts';
import { type FencerPorts, startFence } from './fencer.ts';

const NAME = 'rehearsal';
const DEVICE = { name: NAME, agent: NAME, action: 'reboot', attributes: {}, timeout: 1_000 };
const METADATA: AgentMetadata = {
  name: NAME,
  actions: new Set(['off', 'on', 'status']),
  parameters: new Map(),
};
const REQUEST: FenceRequest = {
  id: NAME,
  target: { id: 0, name: NAME },
  methods: [{ name: NAME, devices: [DEVICE] }],
  action: 'configured',
  delay: 0,
  delayWhy: '',
  precheck: 'none',
  permit: async () => undefined,
  announce: async () => true,
};

/** Resolves with whether the made-up node was confirmed off and powered on again. */
export async function rehearseFence(clock: Clock): Promise<boolean> {
  let isOn = true;
  async function run({ input = '' }: Command): Promise<CommandOutcome> {
    const action = /^action=(\w+)$/m.exec(input)?.[1];
    if (action !== 'status') isOn = action === 'on';
    return { kind: 'exited', code: action === 'status' && !isOn ? 2 : 0, stdout: '', stderr: '' };
  }
  const ports = { clock, log: NO_LOG, commands: { run }, catalog: { metadata: async () => METADATA } };
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const job = startFence(REQUEST, ports as unknown as FencerPorts, ({ type }) => {
    if (type === 'confirmed' || type === 'attempt-failed') resolve(type === 'confirmed');
  });
  const isDone = (await promise) && (await job.powerOn());
  await job.cancel();
  return isDone;
}
