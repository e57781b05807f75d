/*
 * Two self-fencing nodes with an optional witness and one service. Checks that the service never runs twice (S1) when a
 * node may become independent of the witness. There is no time: a fence by timeout stops the peer's service unless the
 * peer is independent, and any message may be lost.
 *
 * | step                   | code                                                    |
 * | ---------------------- | ------------------------------------------------------- |
 * | requestVote            | membership/witness/rule.ts                              |
 * | propose, install       | membership/agreement.ts, cluster/ledger/merge-view.ts   |
 * | beginChange, store     | cluster/quorum/role-keeper.ts, roleTogether             |
 * | recordAlone            | roleAlone in cluster/quorum/role-rules.ts               |
 * | fenceByTimeout         | dependsOnWitness in cluster/ledger/witness-role.ts      |
 * | keepDeparture          | keptDepartures in cluster/ledger/merge-view.ts          |
 * | waive                  | cluster/commands/waiver.ts                              |
 * | mayBeOutlived          | cluster/drbd/survival.ts                                |
 *
 * A waiver is checked against a peer that had not outlived this node, or finds that this node has power. Any other peer
 * cannot detect it, and neither can one that has recorded this node's departure. The operator therefore confirms that the
 * peer stays without power (see S2 in ARCHITECTURE.md).
 *
 * Both nodes have stored `optional` before the model begins. A node without a vote is not modeled, and neither is a waiver
 * with `survivors`.
 *
 * Each switch disables one measure: NO_NEUTRAL, NO_WITNESS_CHECK, NO_VOTE_FIRST, KEEP_AFTER_BOOT, NO_SURVIVAL_CHECK,
 * TRUST_DEPARTURE and KEEP_ANY_DEPARTURE.
 */
#ifndef EMAX
#define EMAX 4
#endif
#ifndef CHANGES
#define CHANGES 2
#endif

#define NONE 0
#define ALONE 1
#define PROMISED 2
#define INSTALLED 3
#define TOGETHER 4

#define FENCED 1
#define LEFT 2

#define peer (1 - me)
#define isIndependent(n) ((role[n].independent >> (n)) & 1)
#define hasQuorum(n) (view[n] == TOGETHER || (view[n] == ALONE && (vote[n] || isIndependent(n))))

/* Bit n of `independent` stands for the current boot of node n. */
typedef Role { byte stamp; byte lastVote; byte nextVote; byte independent };
#define copy(to, from) to.stamp = from.stamp; to.lastVote = from.lastVote; to.nextVote = from.nextVote; to.independent = from.independent
#define isCommonVote(n, vote) (role[n].lastVote != 0 && (role[n].lastVote == vote || (role[n].nextVote != 0 && role[n].nextVote == vote)))

Role role[2], merged, change;
byte view[2], epoch[2], proof[2];
bool vote[2], runs[2], mayBeOutlived[2];
byte proposed;
/* The view in which the node has stored its peer's departure. Unlike `proof`, it survives a reboot. */
byte leftIn[2];
/* The nodes that have not stored `change` yet. */
byte unstored;
bool isNeutral;
byte changes;

byte holderEpoch, holders, former[2];

inline endView(n) { view[n] = NONE; vote[n] = false }

inline boot(n) {
  endView(n); runs[n] = false; proof[n] = NONE;
#ifdef KEEP_AFTER_BOOT
  skip
#else
  role[0].independent = role[0].independent & ~(1 << (n));
  role[1].independent = role[1].independent & ~(1 << (n));
  merged.independent = merged.independent & ~(1 << (n));
  change.independent = change.independent & ~(1 << (n))
#endif
}

inline beginChange(lastVote_, independent_) {
  change.stamp = 8 * epoch[me] + (role[me].stamp / 8 == epoch[me] -> role[me].stamp % 8 : 0) + 1;
  change.lastVote = lastVote_; change.nextVote = 0; change.independent = independent_; unstored = 3
}

inline goAlone(n) { epoch[n]++; view[n] = ALONE; vote[n] = false }

active [2] proctype node() {
  byte me = _pid;
end:
  do
  :: d_step { /* propose */
       me == 0 && epoch[0] < EMAX && epoch[1] < EMAX ->
       proposed = (epoch[0] > epoch[1] -> epoch[0] : epoch[1]) + 1;
       if :: role[0].stamp >= role[1].stamp -> copy(merged, role[0]) :: else -> copy(merged, role[1]) fi;
       /* withNextVote. The model ignores `confirmedIn`, which only makes the rule stricter. */
       if
       :: role[0].lastVote != 0 && role[0].lastVote == role[1].lastVote && !role[0].independent && !role[1].independent ->
          merged.nextVote = proposed; merged.stamp = 8 * proposed
       :: else
       fi;
       epoch[0] = proposed; epoch[1] = proposed; view[0] = PROMISED; view[1] = PROMISED;
       vote[0] = false; vote[1] = false; unstored = 0; isNeutral = false
     }
  :: d_step { /* install */ view[me] == PROMISED -> copy(role[me], merged); view[me] = INSTALLED; proof[me] = NONE; leftIn[me] = 0 }
  :: d_step { view[0] == INSTALLED && view[1] == INSTALLED -> view[0] = TOGETHER; view[1] = TOGETHER }
  :: d_step { epoch[me] < EMAX -> goAlone(me) }
  :: d_step { /* requestVote: another partition's lease has expired by then */
       view[me] != NONE && !vote[me] &&
       (epoch[me] > holderEpoch || (epoch[me] == holderEpoch && holders == (view[me] == ALONE -> 1 << me : 3))) ->
       if :: view[me] == ALONE && (holders >> peer) & 1 -> former[peer] = holderEpoch :: else fi;
       if :: view[me] == ALONE || view[peer] == ALONE -> vote[peer] = false :: else fi;
       /* A node without quorum discards its proofs (mayHaveBeenReplaced). */
       if :: !hasQuorum(peer) && !isIndependent(peer) -> proof[peer] = NONE :: else fi;
       holderEpoch = epoch[me]; holders = (view[me] == ALONE -> 1 << me : 3); vote[me] = true
     }
  :: d_step { vote[me] -> vote[me] = false }

  :: d_step { /* beginChange */
       me == 0 && view[0] == TOGETHER && !unstored && !isNeutral && changes < CHANGES ->
       changes++; isNeutral = true;
#ifndef NO_NEUTRAL
       beginChange(0, 0)
#endif
     }
  :: d_step { me == 0 && view[0] == TOGETHER && !unstored && isNeutral && vote[0] -> isNeutral = false; beginChange(epoch[0], 0) }
  :: d_step { /* isRenewal */ me == 0 && view[0] == TOGETHER && !unstored && vote[0] && role[0].nextVote == epoch[0] -> beginChange(epoch[0], 0) }
  :: d_step { me == 0 && view[0] == TOGETHER && !unstored && isNeutral -> isNeutral = false; beginChange(0, 3) }
  :: d_step { /* The handover before a departure, which may be withdrawn afterward. */
       me == 0 && view[0] == TOGETHER && !unstored && isNeutral ->
       isNeutral = false; beginChange(0, 1)
     }
  :: d_step { me == 0 && view[0] == TOGETHER && !unstored && isNeutral -> isNeutral = false; beginChange(0, 2) }
  :: d_step { /* store */ view[me] == TOGETHER && (unstored >> me) & 1 -> copy(role[me], change); mayBeOutlived[me] = false; unstored = unstored & ~(1 << me) }

  :: d_step { /* recordAlone */
#ifdef NO_VOTE_FIRST
       view[me] == ALONE && proof[me] != NONE ->
#else
       view[me] == ALONE && vote[me] ->
#endif
       role[me].stamp = 8 * epoch[me];
       if :: proof[me] != NONE -> role[me].independent = role[me].independent | (1 << me) :: else fi;
       if
       :: vote[me] && proof[me] == FENCED -> role[me].lastVote = former[peer]
#ifdef TRUST_DEPARTURE
       :: vote[me] && proof[me] == LEFT -> role[me].lastVote = former[peer]
#else
       :: vote[me] && proof[me] == LEFT && !((role[me].independent >> peer) & 1) -> role[me].lastVote = former[peer]
#endif
       :: else -> role[me].lastVote = (isCommonVote(me, former[peer]) && !mayBeOutlived[me] -> former[peer] : 0)
       fi;
       role[me].nextVote = 0;
       if :: proof[me] != NONE -> mayBeOutlived[me] = false :: else fi
     }
  :: d_step { /* waive: an operator has verified that the peer is off */
       view[me] == ALONE && !hasQuorum(me) ->
       boot(peer);
#ifndef NO_SURVIVAL_CHECK
       mayBeOutlived[peer] = true;
#endif
       role[me].stamp = 8 * epoch[me]; role[me].lastVote = 0; role[me].nextVote = 0; role[me].independent = 1 << me; proof[me] = FENCED
     }

  :: d_step { /* A device powers the peer off. */ view[me] == ALONE && hasQuorum(me) -> boot(peer); proof[me] = FENCED }
  :: d_step { /* fenceByTimeout */
#ifdef NO_WITNESS_CHECK
       view[me] == ALONE && vote[me] && role[me].lastVote != 0 && !mayBeOutlived[me] ->
#else
       view[me] == ALONE && vote[me] && isCommonVote(me, former[peer]) && !mayBeOutlived[me] ->
#endif
       if :: !isIndependent(peer) -> runs[peer] = false; proof[peer] = NONE; endView(peer) :: else fi;
       proof[me] = FENCED
     }
  :: d_step { /* The node leaves. Its record of the departure follows all earlier changes. */
       view[0] == TOGETHER && view[1] == TOGETHER && !unstored && epoch[peer] < EMAX ->
       runs[me] = false; endView(me); leftIn[peer] = epoch[peer]; goAlone(peer); proof[peer] = LEFT
     }
  :: d_step { /* keepDeparture */
       view[me] == ALONE && vote[me] && proof[me] == NONE && leftIn[me] != 0 && leftIn[me] == former[peer] &&
#ifndef KEEP_ANY_DEPARTURE
       isCommonVote(me, former[peer]) &&
#endif
       !mayBeOutlived[me] -> proof[me] = LEFT
     }
  :: d_step { boot(me) }
  :: d_step { /* The service starts. In a common view, the peer reports whether it runs the service. */
       !runs[me] && hasQuorum(me) && (view[me] == TOGETHER -> view[peer] == TOGETHER && !runs[peer] : proof[me] != NONE) ->
       assert(!runs[peer]); runs[me] = true
     }
  od
}
