/*
 * Spin model of the two-node fence race with fast_failover, in discrete time. One tick is one keepalive.
 *
 * Node 0 has the higher fencing priority. Times are stored as ages, so a fault may begin and end at any tick. A BMC
 * reading returns the state at the time of the query, and may be used at any later time that the rules allow. The rules
 * count from the query, so this is the worst case of a slow reading.
 *
 * | model step       | implementation |
 * | ---------------- | --- |
 * | tick: heartbeats | membership/detector.ts: `silent` is silentFor, and `unheard` is unheardFor |
 * | feed             | cluster/quorum/bmc-timer.ts recordGap; `yields` is delayAfterStall in race-controller.ts |
 * | MAY_READ, read   | cluster/fencing/evidence-watch.ts; fencing/bmc-watchdog.ts judgeTimer |
 * | IN_TURN          | fencing/race.ts untilTurn; cluster/fencing/race-weights.ts sinceLoss |
 * | MAY_SKIP, send   | cluster/fencing/race-controller.ts untilPowerOff |
 *
 * Each -D switch disables one rule. README.md lists the switches, the bounds, and what is not modeled.
 */
#ifndef CUTS
#define CUTS 1   /* link cuts, in one direction or in both; each may be repaired */
#endif
#ifndef STALLS
#define STALLS 0   /* daemon stalls, during which the kernel responds */
#endif
#ifndef PAUSES
#define PAUSES 0   /* pauses of a whole host */
#endif
#ifndef DEATHS
#define DEATHS 0   /* kernel crashes and power losses */
#endif
#ifndef LIAR
#define LIAR 2   /* the node whose BMC may falsely read off; 2 for neither */
#endif
#ifndef FAST
#define FAST 3   /* the nodes that run with fast_failover, as a bit mask */
#endif

#define DEADTIME 7
#define QUIET    2   /* the silence that evidence requires */
#define LIMIT    2   /* unfedLimit */
#define FRESH    1   /* how long an unfed timer lets a node skip its wait */
#define OFF_TIME 4   /* a command takes effect within this time */
#define CHECK    1   /* isolationCheckMs, which a first node with fast_failover does not need */
#define MARGIN   1   /* includes the skew, because the first node counts from the acknowledged heartbeat */
#define LEAD     (NO_LEAD -> 0 : 1)   /* the peer's acknowledged heartbeat may be this much older than this node's */
#define TURN     (MARGIN + CHECK + OFF_TIME)
#define OLDEST   (DEADTIME + TURN + 1)

#define RUNNING 0
#define STALLED 1
#define PAUSED  2
#define CRASHED 3
#define OFF     4

#define NONE      0
#define READS_OFF 1
#define UNFED     2

#define RULE(disabled, condition) ((disabled) || (condition))
#define PEER       (1 - i)
#define IS_FAST(n) ((FAST >> (n)) & 1)

#ifndef NO_PROBE
#define NO_PROBE 0
#endif
#ifndef NO_LIMIT
#define NO_LIMIT 0
#endif
#ifndef EXACT_TIMER
#define EXACT_TIMER 0
#endif
#ifndef FED_SINCE
#define FED_SINCE 0
#endif
#ifndef OWN_GAP
#define OWN_GAP 0
#endif
#ifndef NO_YIELD
#define NO_YIELD 0
#endif
#ifndef STALE
#define STALE 0
#endif
#ifndef OFF_LATE
#define OFF_LATE 0
#endif
#ifndef OFF_BY_SILENCE
#define OFF_BY_SILENCE 0
#endif
#ifndef OFF_AFTER_GAP
#define OFF_AFTER_GAP 0
#endif
#ifndef ANY_VIEW
#define ANY_VIEW 0
#endif
#ifndef REVERSED
#define REVERSED 0
#endif
#ifndef NO_LEAD
#define NO_LEAD 0
#endif
#ifndef EARLY_TURN
#define EARLY_TURN 0
#endif
#ifndef SLOW_FIRST
#define SLOW_FIRST 0
#endif
#ifndef ANY_PEER
#define ANY_PEER 0
#endif
#ifndef STALL_AFTER_OFF
#define STALL_AFTER_OFF 0
#endif

byte host[2];
bool cut[2];        /* packets from this node are lost */
byte silent[2];     /* the age of the peer's last heartbeat */
byte unheard[2];    /* the age of the last heartbeat that the peer has acknowledged */
bool apart[2];      /* the peer's last heartbeat reported a view without this node */
byte unfed[2];      /* the time since this node fed its timer */
byte yields[2];     /* the remaining wait after a long gap between two feedings */
byte evidence[2];   /* what this node may use to skip its wait */
byte age[2];        /* of that evidence */
bool early[2];      /* this node has declared its peer dead on evidence */
byte sent[2];       /* why this node has sent its command: READS_OFF, UNFED or BY_TURN */
byte lands[2];      /* the time until that command takes effect at the latest */
byte cuts, stalls, pauses, deaths;
hidden byte i;

#define BY_TURN 3

#define MAY_READ(n) (host[n] == RUNNING && IS_FAST(n) && !sent[n] && silent[n] >= QUIET && unheard[n] < OLDEST)

/* The second node begins earlier only if its peer has announced the shorter first turn. */
#define FIRST_ENDS    (DEADTIME + MARGIN + (IS_FAST(0) && !SLOW_FIRST -> 0 : CHECK))
#define SECOND_BEGINS (DEADTIME + TURN - (IS_FAST(0) || ANY_PEER -> CHECK : 0))
#define IN_TURN(n) (RULE(NO_YIELD, yields[n] == 0) && \
  (n == 0 -> (unheard[0] >= DEADTIME || EARLY_TURN && early[0]) && unheard[0] <= FIRST_ENDS : silent[1] >= SECOND_BEGINS))
#define LANDS_FIRST(n) RULE(OFF_LATE, (OFF_BY_SILENCE -> silent[n] : unheard[n]) + LEAD + OFF_TIME <= DEADTIME)
#define MAY_SKIP(n) (RULE(ANY_VIEW, !apart[n]) && (evidence[n] == UNFED || \
  evidence[n] == READS_OFF && LANDS_FIRST(n) && RULE(OFF_AFTER_GAP, yields[n] == 0)))
#define MAY_SEND(n) (host[n] == RUNNING && !sent[n])

/* The first exception: a node that has acted on a false "off" and then stalls may be fenced on its unfed timer. */
#define MAY_STALL(n) (host[n] == RUNNING && RULE(STALL_AFTER_OFF, sent[n] != READS_OFF))

/* The second exception: a one-way cut reverses its direction, so the node that has been cut off longer is heard again. */
#define IS_SETTLED    (unheard[0] <= 1 && unheard[1] <= 1)
#define MAY_CUT(n)    (!cut[n] && cuts < CUTS && RULE(REVERSED, cut[1 - n] || IS_SETTLED))
#define MAY_REPAIR(n) (cut[n] && RULE(REVERSED, !cut[1 - n] || silent[1 - n] <= silent[n]))

inline older(time, limit) { time = (time < limit -> time + 1 : limit) }

inline feed(n) {
  yields[n] = (IS_FAST(n) && unfed[n] >= LIMIT -> TURN : yields[n]);
  unfed[n] = 0
}

inline found(n, what, isUsable) {
  early[n] = EARLY_TURN;
  evidence[n] = (isUsable -> what : NONE);
  age[n] = 0
}

/* A coarse timer shows up to one tick too much, which the reader subtracts. */
#define SURE(n) (unfed[1 - n] + EXACT_TIMER)
#define IS_UNFED(n) (IS_FAST(1 - n) && host[1 - n] != OFF && RULE(NO_LIMIT, SURE(n) >= LIMIT) && \
  RULE(FED_SINCE, SURE(n) + DEADTIME > unheard[n] + LEAD))
#define MAY_PROBE(n) (MAY_READ(n) && RULE(NO_PROBE, cut[0] || cut[1] || host[1 - n] >= PAUSED))

inline send(n, why) {
  sent[n] = why;
  lands[n] = OFF_TIME;
  evidence[n] = NONE;
  age[n] = 0;
#ifdef BRIEF
  assert(false)   /* a brief fault has caused a fence */
#else
  /* Each command may take its full time, so both nodes could lose power. */
  assert(!sent[1 - n])
#endif
}

inline stop(n, state) {
  host[n] = state;
  evidence[n] = (state >= CRASHED -> NONE : evidence[n])
}

inline tick() {
  for (i : 0 .. 1) {
    older(silent[i], OLDEST);
    older(unheard[i], OLDEST);
    older(unfed[i], TURN + 1);
    yields[i] = (yields[i] > 0 -> yields[i] - 1 : 0);
    evidence[i] = (evidence[i] != UNFED || age[i] < FRESH || STALE -> evidence[i] : NONE);
    age[i] = (evidence[i] == UNFED && !STALE -> age[i] + 1 : 0);
    if
    :: lands[i] == 1 -> host[PEER] = OFF
    :: else
    fi;
    lands[i] = (lands[i] > 0 -> lands[i] - 1 : 0)
  }
  for (i : 0 .. 1) {
    if
    :: host[i] == RUNNING -> feed(i)
    :: else
    fi;
    if
    :: host[i] == RUNNING && host[PEER] == RUNNING && !cut[i] ->
      silent[PEER] = 0;
      unheard[PEER] = silent[i];
      apart[PEER] = sent[i] != NONE;
      evidence[PEER] = (evidence[PEER] == READS_OFF -> NONE : evidence[PEER])
    :: else
    fi
  }
}

#ifdef PROMPT
/* A node acts in its turn at the latest, and a dead peer must be off by the end of the second turn. */
#define MAY_TICK (!(MAY_SEND(0) && IN_TURN(0)) && !(MAY_SEND(1) && IN_TURN(1)))
#define IS_OVERDUE(n) (host[n] == RUNNING && host[1 - n] >= CRASHED && silent[n] == OLDEST && !sent[n])
#else
#define MAY_TICK true
#define IS_OVERDUE(n) false
#endif

#ifdef BRIEF
/* The fault ends before either node has reached the deadtime. */
#define IS_BRIEF (unheard[0] < DEADTIME - 1 && unheard[1] < DEADTIME - 1)
#else
#define IS_BRIEF true
#endif

#define STEPS(n) \
  :: d_step { MAY_STALL(n) && stalls < STALLS -> stalls++; stop(n, STALLED) } \
  :: d_step { MAY_STALL(n) && pauses < PAUSES -> pauses++; stop(n, PAUSED) } \
  :: d_step { MAY_STALL(n) && deaths < DEATHS -> deaths++; stop(n, CRASHED) } \
  :: d_step { host[n] < CRASHED && deaths < DEATHS -> deaths++; stop(n, OFF) } \
  :: d_step { host[n] == STALLED || host[n] == PAUSED -> host[n] = RUNNING; resume(n) } \
  :: d_step { MAY_CUT(n) -> cuts++; cut[n] = true } \
  :: d_step { MAY_REPAIR(n) -> cut[n] = false } \
  :: d_step { MAY_PROBE(n) && (host[1 - n] == OFF || LIAR == 1 - n) -> found(n, READS_OFF, true) } \
  :: d_step { MAY_PROBE(n) && IS_UNFED(n) -> found(n, UNFED, RULE(OWN_GAP, yields[n] == 0)) } \
  :: d_step { MAY_SEND(n) && MAY_SKIP(n) -> send(n, evidence[n]) } \
  :: d_step { MAY_SEND(n) && IN_TURN(n) -> send(n, BY_TURN) } \
  :: d_step { IS_OVERDUE(n) -> assert(false) }

/* A node feeds its timer before it fences, and a long gap voids its reading of the peer's timer. */
inline resume(n) {
  evidence[n] = (unfed[n] >= LIMIT && evidence[n] == UNFED -> NONE : evidence[n]);
  feed(n)
}

active proctype cluster() {
  do
  :: d_step { MAY_TICK && IS_BRIEF -> tick(); skip }
  :: d_step { MAY_CUT(0) && MAY_CUT(1) -> cuts++; cut[0] = true; cut[1] = true }
  STEPS(0)
  STEPS(1)
  od
}
