/**
 * The state machine of one fence job. It waits, then tries each method until one confirms the target off, and never
 * gives up. It only makes decisions. equip.ts provides the actors and actions that contact devices and report progress.
 *
 * | state (in trying)  | activity                              | next state                                           |
 * | ------------------ | ------------------------------------- | -----------------------------------------------------|
 * | waiting            | delay, precheck and shortcut          | confirmed (off twice); waited (finished, or shortcut)|
 * | waited             | (transient)                           | asking; ready                                        |
 * | asking             | checks whether this node may fence    | ready; heldBack                                      |
 * | heldBack           | waits 3 s                             | asking                                               |
 * | ready              | (transient)                           | lettingIn or settling (target is back); announcing   |
 * | announcing         | notifies all members                  | planning; unannounced                                |
 * | unannounced        | waits 1 s                             | announcing                                           |
 * | planning           | plans the steps of the method         | shooting; failed (the method is unusable)            |
 * | shooting           | sends the power-off commands          | verifying; postponed; failed                         |
 * | postponed          | waits for the next turn in the race   | shooting; settling (target is back)                  |
 * | verifying          | polls until status reads off twice    | confirmed; failed                                    |
 * | failed             | (transient)                           | settling; planning (next method); helping; backingOff|
 * | helping            | other members try, one at a time      | confirmed; backingOff; planning (new methods)        |
 * | backingOff         | waits 1 s, doubling up to 60 s        | again (timeout, or new methods); settling (back)     |
 * | again, nextAttempt | (transient)                           | settling (target is back); announcing (first method) |
 * | settling           | waits out the last command, and reads | lettingIn; announcing (target is off or gone again)  |
 * | lettingIn          | waits for the views to merge          | asking or announcing (gone again, or timeout)        |
 *
 * | state              | activity                              | next state                                           |
 * | ------------------ | ------------------------------------- | -----------------------------------------------------|
 * | confirmed          | waits until the fence is recorded     | poweringOn or done (power-on); done (cancel)         |
 * | poweringOn         | powers on until status reads on       | done                                                 |
 * | done, cancelled    | (final)                               |                                                      |
 *
 * Every state in `trying` handles `cancel` and records `replace-methods`. All other events are ignored there. Leaving a
 * state aborts its actor.
 */
import { and, assign, fromPromise, not, setup } from 'xstate';
import type { Millis } from '#src/base/ports.ts';
import type { FenceMethod } from '#src/config/model.ts';
import type { AttemptFailure, Postponed, PowerCheck, PowerOffResult, Proof } from '#src/fencing/attempt.ts';
import {
  confirmation,
  currentMethod,
  errorOf,
  type FenceContext,
  failureOf,
  initialContext,
  kept,
  leadsOn,
  nextRoundIn,
  outputOf,
  restores,
  retryInOf,
} from '#src/fencing/fence-context.ts';
import type { FenceProgress, FenceRequest, HelpAnswer } from '#src/fencing/fence-types.ts';
import type { MethodPlan, UnusableMethod } from '#src/fencing/plan.ts';

export type FenceEvent =
  | { readonly type: 'cancel' }
  | { readonly type: 'power-on' }
  | { readonly type: 'replace-methods'; readonly methods: readonly FenceMethod[] };

/**
 * The time limit of the precheck, unless the fence delay is longer. It is short because a power-off command also shows
 * whether the target is off.
 */
const PRECHECK_LIMIT: Millis = 5_000;
const ASK_AGAIN: Millis = 3_000;
/** The power reading of a target whose heartbeats have resumed; undefined if it reads off. */
type Settled = string | undefined;

const NOTHING_SENT = 'no command was sent to its fence devices';
const ANNOUNCE_AGAIN: Millis = 1_000;

function notProvided(): Promise<never> {
  return Promise.reject(new Error('this actor must be provided'));
}

export const fenceMachine = setup({
  types: {
    context: {} as FenceContext,
    events: {} as FenceEvent,
    input: {} as FenceRequest,
    output: {} as boolean,
  },
  actors: {
    checkPower: fromPromise<PowerCheck, FenceRequest>(notProvided),
    shortcut: fromPromise<string | undefined, FenceRequest>(notProvided),
    permit: fromPromise<string | undefined, FenceRequest>(notProvided),
    announce: fromPromise<boolean, FenceRequest>(notProvided),
    watch: fromPromise<void, FenceRequest>(notProvided),
    settle: fromPromise<Settled, FenceContext>(notProvided),
    letIn: fromPromise<void, FenceRequest>(notProvided),
    help: fromPromise<HelpAnswer, FenceContext>(notProvided),
    plan: fromPromise<MethodPlan | UnusableMethod, FenceMethod>(notProvided),
    powerOff: fromPromise<PowerOffResult | Postponed | AttemptFailure, FenceContext>(notProvided),
    awaitTurn: fromPromise<void, FenceContext>(notProvided),
    verify: fromPromise<Proof | AttemptFailure, FenceContext>(notProvided),
    powerOn: fromPromise<boolean, FenceContext>(notProvided),
  },
  actions: {
    report: (_, _progress: FenceProgress): void => {},
    reportWait: (_, _request: FenceRequest): void => {},
    reportPostponed: (_, _request: FenceRequest): void => {},
    reportSkipped: (_, _why: string): void => {},
    reportHeldBack: (_, _why: string): void => {},
    /** `wait` is the delay before the next attempt, or null if the next method follows immediately. */
    reportFailure: (
      _,
      _failure: { readonly context: FenceContext; readonly wait: Millis | null },
    ): void => {},
    reportLettingIn: (
      _,
      _admission: { readonly request: FenceRequest; readonly reading: string },
    ): void => {},
    /** The other members also failed to fence the target. `wait` is the delay before the next round. */
    reportUnhelped: (_, _failure: { readonly context: FenceContext; readonly wait: Millis }): void => {},
    keep: assign(({ event }) => kept(outputOf(event))),
    noteFailure: assign({
      failure: ({ event }) => failureOf(outputOf(event), errorOf(event)),
      retryIn: ({ context, event }) => Math.min(context.retryIn, retryInOf(outputOf(event))),
      tolerated: false,
    }),
    noteReplacement: assign({
      replacement: ({ context, event }) =>
        event.type === 'replace-methods' ? event.methods : context.replacement,
    }),
    applyReplacement: assign(({ context }) =>
      context.replacement === undefined
        ? {}
        : { methods: context.replacement, replacement: undefined, fruitless: 0 },
    ),
    nextMethod: assign({ index: ({ context }) => context.index + 1 }),
    nextRound: assign({ index: 0, retryIn: Infinity, round: ({ context }) => context.round + 1 }),
    noteFruitless: assign({ fruitless: ({ context }) => context.fruitless + 1 }),
    beginAttempt: assign({
      attempts: ({ context }) => context.attempts + 1,
      postponements: 0,
      plan: undefined,
      powerOffResult: undefined,
      helped: undefined,
    }),
  },
  guards: {
    leadsOn: ({ event }) => leadsOn(outputOf(event)),
    returned: ({ context }) => context.request.comeback?.returned() === true,
    tolerated: ({ context }) => context.tolerated,
    resumed: ({ context }) => context.request.resumed === true,
    toBeAnnounced: ({ context }) => context.request.announce !== undefined,
    othersCanTry: ({ context }) => context.request.help !== undefined && context.methods.length > 0,
    permissionNeeded: ({ context }) => context.request.permit !== undefined,
    delayed: ({ context }) => context.request.delay > 0,
    precheckWanted: ({ context }) => context.request.precheck !== 'none',
    replaced: ({ context }) => context.replacement !== undefined,
    anotherMethod: ({ context }) => context.index + 1 < context.methods.length,
    nothingToRestore: ({ context }) => !restores(context),
  },
  delays: {
    delay: ({ context }) => context.request.delay,
    powerCheckTimeout: ({ context: { request } }) =>
      request.precheck === 'first' ? Math.max(PRECHECK_LIMIT, request.delay) : request.delay,
    backOff: ({ context }) => nextRoundIn(context),
  },
}).createMachine({
  id: 'fence',
  context: ({ input }) => initialContext(input),
  output: ({ context }) => context.poweredOn,
  initial: 'trying',
  states: {
    trying: {
      initial: 'waiting',
      on: { cancel: 'cancelled', 'replace-methods': { actions: 'noteReplacement' } },
      states: {
        waiting: {
          type: 'parallel',
          entry: { type: 'reportWait', params: ({ context }) => context.request },
          states: {
            delay: {
              initial: 'deciding',
              states: {
                deciding: { always: [{ guard: 'delayed', target: 'running' }, { target: 'over' }] },
                running: {
                  after: { delay: 'over' },
                  invoke: {
                    src: 'shortcut',
                    input: ({ context }) => context.request,
                    onDone: {
                      guard: ({ event }) => event.output !== undefined,
                      target: '#fence.trying.waited',
                      actions: { type: 'reportSkipped', params: ({ event }) => event.output ?? '' },
                    },
                  },
                },
                over: { type: 'final' },
              },
            },
            precheck: {
              initial: 'deciding',
              states: {
                deciding: {
                  always: [{ guard: 'precheckWanted', target: 'checkingPower' }, { target: 'over' }],
                },
                checkingPower: {
                  after: { powerCheckTimeout: 'over' },
                  invoke: {
                    src: 'checkPower',
                    input: ({ context }) => context.request,
                    onDone: [
                      { guard: 'leadsOn', target: '#fence.confirmed', actions: 'keep' },
                      { target: 'over' },
                    ],
                    onError: 'over',
                  },
                },
                over: { type: 'final' },
              },
            },
          },
          onDone: 'waited',
        },
        waited: {
          always: [
            { guard: 'permissionNeeded', target: 'asking' },
            { target: 'ready', actions: 'applyReplacement' },
          ],
        },
        ready: {
          always: [
            { guard: and(['returned', not('tolerated'), 'resumed']), target: 'settling' },
            {
              guard: and(['returned', not('tolerated')]),
              target: 'lettingIn',
              actions: {
                type: 'reportLettingIn',
                params: ({ context: { request } }) => ({ request, reading: NOTHING_SENT }),
              },
            },
            { target: 'announcing' },
          ],
        },
        announcing: {
          always: { guard: not('toBeAnnounced'), target: 'planning' },
          invoke: {
            src: 'announce',
            input: ({ context }) => context.request,
            onDone: [{ guard: ({ event }) => event.output, target: 'planning' }, { target: 'unannounced' }],
            onError: 'unannounced',
          },
        },
        unannounced: { after: { [ANNOUNCE_AGAIN]: 'announcing' } },
        asking: {
          invoke: {
            src: 'permit',
            input: ({ context }) => context.request,
            onDone: [
              {
                guard: ({ event }) => event.output === undefined,
                target: 'ready',
                actions: 'applyReplacement',
              },
              {
                target: 'heldBack',
                actions: { type: 'reportHeldBack', params: ({ event }) => event.output ?? '' },
              },
            ],
            onError: { target: 'ready', actions: 'applyReplacement' },
          },
        },
        heldBack: { after: { [ASK_AGAIN]: 'asking' } },
        planning: {
          entry: 'beginAttempt',
          invoke: {
            src: 'plan',
            input: ({ context }) => currentMethod(context),
            onDone: [
              { guard: 'leadsOn', target: 'shooting', actions: 'keep' },
              { target: 'failed', actions: 'noteFailure' },
            ],
            onError: { target: 'failed', actions: 'noteFailure' },
          },
        },
        shooting: {
          invoke: {
            src: 'powerOff',
            input: ({ context }) => context,
            onDone: [
              { guard: 'leadsOn', target: 'verifying', actions: 'keep' },
              { guard: ({ event }) => event.output.kind === 'postponed', target: 'postponed' },
              { target: 'failed', actions: 'noteFailure' },
            ],
            onError: { target: 'failed', actions: 'noteFailure' },
          },
        },
        postponed: {
          entry: [
            assign({ postponements: ({ context }) => context.postponements + 1 }),
            { type: 'reportPostponed', params: ({ context }) => context.request },
          ],
          invoke: {
            src: 'awaitTurn',
            input: ({ context }) => context,
            onDone: [
              { guard: and(['returned', not('tolerated')]), target: 'settling' },
              { target: 'shooting' },
            ],
            onError: { target: 'failed', actions: 'noteFailure' },
          },
        },
        verifying: {
          invoke: {
            src: 'verify',
            input: ({ context }) => context,
            onDone: [
              { guard: 'leadsOn', target: '#fence.confirmed', actions: 'keep' },
              { target: 'failed', actions: 'noteFailure' },
            ],
            onError: { target: 'failed', actions: 'noteFailure' },
          },
        },
        failed: {
          always: [
            {
              guard: 'returned',
              target: 'settling',
              actions: { type: 'reportFailure', params: ({ context }) => ({ context, wait: null }) },
            },
            {
              guard: 'replaced',
              target: 'planning',
              actions: [
                { type: 'reportFailure', params: ({ context }) => ({ context, wait: null }) },
                'applyReplacement',
                'nextRound',
              ],
            },
            {
              guard: 'anotherMethod',
              target: 'planning',
              actions: [
                { type: 'reportFailure', params: ({ context }) => ({ context, wait: null }) },
                'nextMethod',
              ],
            },
            {
              guard: 'othersCanTry',
              target: 'helping',
              actions: { type: 'reportFailure', params: ({ context }) => ({ context, wait: null }) },
            },
            {
              target: 'backingOff',
              actions: [
                'noteFruitless',
                {
                  type: 'reportFailure',
                  params: ({ context }) => ({ context, wait: nextRoundIn(context) }),
                },
              ],
            },
          ],
        },
        helping: {
          invoke: {
            src: 'help',
            input: ({ context }) => context,
            onDone: [
              { guard: 'leadsOn', target: '#fence.confirmed', actions: 'keep' },
              { target: 'unhelped', actions: 'noteFailure' },
            ],
            onError: { target: 'unhelped', actions: 'noteFailure' },
          },
        },
        unhelped: {
          always: [
            { guard: 'replaced', target: 'nextAttempt' },
            {
              target: 'backingOff',
              actions: [
                'noteFruitless',
                {
                  type: 'reportUnhelped',
                  params: ({ context }) => ({ context, wait: nextRoundIn(context) }),
                },
              ],
            },
          ],
        },
        backingOff: {
          invoke: { src: 'watch', input: ({ context }) => context.request, onDone: 'settling' },
          after: { backOff: 'again' },
          on: { 'replace-methods': { target: 'nextAttempt', actions: 'noteReplacement' } },
        },
        again: { always: [{ guard: 'returned', target: 'settling' }, { target: 'nextAttempt' }] },
        nextAttempt: { always: { target: 'announcing', actions: ['applyReplacement', 'nextRound'] } },
        settling: {
          invoke: {
            src: 'settle',
            input: ({ context }) => context,
            onDone: [
              {
                guard: and(['returned', ({ event }) => outputOf(event) !== undefined]),
                target: 'lettingIn',
                actions: {
                  type: 'reportLettingIn',
                  params: ({ context: { request }, event }) => ({ request, reading: event.output ?? '' }),
                },
              },
              { target: 'nextAttempt' },
            ],
            onError: 'nextAttempt',
          },
        },
        lettingIn: {
          entry: assign({ tolerated: true }),
          invoke: {
            src: 'letIn',
            input: ({ context }) => context.request,
            // In a fence race, turns are measured from the target's last heartbeat. The target has sent heartbeats
            // again, so this node must wait for its next turn.
            onDone: [
              { guard: 'permissionNeeded', target: 'asking', actions: 'nextRound' },
              { target: 'nextAttempt' },
            ],
            onError: 'nextAttempt',
          },
        },
      },
    },
    confirmed: {
      entry: { type: 'report', params: ({ context }) => confirmation(context) },
      on: {
        'power-on': [
          { guard: 'nothingToRestore', target: 'done', actions: assign({ poweredOn: true }) },
          { target: 'poweringOn' },
        ],
        cancel: 'done',
      },
    },
    poweringOn: {
      invoke: {
        src: 'powerOn',
        input: ({ context }) => context,
        onDone: { target: 'done', actions: assign({ poweredOn: ({ event }) => event.output }) },
        onError: 'done',
      },
      on: { cancel: 'done' },
    },
    done: { type: 'final' },
    cancelled: { type: 'final', entry: { type: 'report', params: { type: 'cancelled' } } },
  },
});
