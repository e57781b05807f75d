/*
 * Spin model of a fence by timeout (<method name="self">) for two nodes and a witness, in discrete time.
 *
 * The target runs a service and feeds its watchdog. The survivor starts the same service once neither it nor the witness
 * has acknowledged the target for long enough. Times are stored as ages, so a fault may begin and end at any tick. Every
 * step of the target may be delayed indefinitely, which covers stalls, dead daemons and lost messages.
 *
 * | model step          | implementation |
 * | ------------------- | --- |
 * | echo, grant         | membership/echoes.ts; membership/witness/server.ts |
 * | learn               | cluster/quorum/watchdog-policy.ts supportOf |
 * | renew, start, stop  | watchdog-policy.ts leaseEnd; watchdog-controller.ts forbidsStart |
 * | check, write, close | host/watchdog/watchdog-feeder.ts; the kernel's watchdog_dev.c |
 * | keeper's steps      | cluster/quorum/lease-keeper.ts; membership/lease-grants.ts |
 * | acknowledge, record | cluster/quorum/lease-keeper.ts; host/watchdog/keeper-process.ts; membership/echoes.ts |
 * | vouch, withdraw     | membership/witness-client.ts; membership/witness/server.ts |
 * | depend, rely        | cluster/quorum/role-keeper.ts; cluster/quorum/keeper-settings.ts |
 * | take over, fence    | membership/witness/rule.ts; cluster/fencing/self-fence-timeout.ts |
 *
 * Without a lease, the daemon is its own feeder, which is one of these behaviors. Each -D switch disables one rule.
 * README.md lists the switches.
 */
#if defined(KEEPER) || defined(HOSTS)   /* These multiply the number of states. */
#define LEASE   4
#define TIMEOUT 2
#else
#define LEASE   5
#define TIMEOUT 4
#endif

#ifdef NO_LEASE
#define WAITED_LEASE 0
#else
#define WAITED_LEASE LEASE
#endif
#ifndef TIMEOUTS
#define TIMEOUTS 3   /* the number of timeouts that the survivor waits */
#endif
#define NEEDED (WAITED_LEASE + TIMEOUTS * TIMEOUT)

#define OLDER(age, limit) age = (age < limit -> age + 1 : limit)
#define YOUNGER(a, b) (a < b -> a : b)

#define GONE    0   /* no feeder has the device open */
#define OPENING 1   /* a new feeder has passed its check, and is about to open the device */
#define HOLDS   2
#define WRITING 3   /* the feeder has passed its check, and is about to write */

byte echoed = 0;      /* the age of the survivor's last echo */
byte granted = 0;     /* the age of the witness's last grant to the target */
byte known = 0;       /* the age of the last acknowledgment that the target's daemon knows of */
byte left = LEASE;    /* the time until the deadline that the feeder reads */
byte unfed = 0;
byte feeder = HOLDS;
byte held = 0;        /* for how long the survivor has had the vote alone */
bool isTakenOver = false;
bool isSecondOpening = false;
bool owns = true;
bool isReset = false;
#ifdef KEEPER
/* The target begins independent of the witness, so it needs no acknowledgment, and the survivor trusts no timeout. */
bool isIndependent = true;
bool isKeeperIndependent = true;
bool isEchoedSince = false;
bool isReliedOn = false;
byte kept = 0;        /* the time until the deadline that the keeper is about to write */
#else
#define isReliedOn true
#endif
#ifdef HOSTS
/* The survivor's keeper acknowledges the target too, and so does the witness while the survivor vouches for the target. */
bool isUnrecorded = false;   /* The keeper has sent an acknowledgment that its daemon cannot see yet. */
bool isVouchedFor = false;
byte reported = 0;           /* `granted` as the survivor infers it from the witness's last answer */
#endif
#ifdef SOFTWARE
byte untilReset = LEASE + SOFTWARE * TIMEOUT;   /* the device never fires; see cluster/quorum/software-reset.ts */
#endif

#if defined(NO_WITNESS)
#define WITNESS_SILENCE NEEDED
#elif defined(VOTE_ENDS)
#define WITNESS_SILENCE (held + LEASE)
#elif defined(RELEASED_WITNESS)
#define WITNESS_SILENCE held
#elif defined(HOSTS) && defined(STILL_VOUCHING)
#define WITNESS_SILENCE reported
#elif defined(HOSTS)
#define WITNESS_SILENCE (isVouchedFor -> 0 : reported)
#else
#define WITNESS_SILENCE granted
#endif

#ifdef INSTANT_WRITE
#define MAY_TICK (feeder == GONE || feeder == HOLDS)
#else
#define MAY_TICK true
#endif

inline renew() {
  left = (known < LEASE -> LEASE - known : (owns -> 0 : LEASE));
#ifdef SOFTWARE
  untilReset = (left > 0 -> left + SOFTWARE * TIMEOUT : untilReset)
#endif
}

active proctype world() {
end:
  do
  :: d_step { /* tick */
       !isReset && MAY_TICK;
       OLDER(echoed, NEEDED); OLDER(granted, NEEDED); OLDER(known, LEASE);
       left = (left > 0 -> left - 1 : 0);
#if defined(KEEPER) && !defined(LATE_CLOCK)
       kept = (kept > 0 -> kept - 1 : 0);
#endif
#ifdef HOSTS
       OLDER(reported, NEEDED);
#else
       if :: isTakenOver -> OLDER(held, NEEDED) :: else fi;
#endif
#ifdef SOFTWARE
       untilReset--;
       isReset = (untilReset == 0)
#else
       unfed++;
       isReset = (unfed >= TIMEOUT)
#endif
     }
  :: d_step { !isReset -> echoed = 0 }
  :: d_step { !isReset && !isTakenOver -> granted = 0 }
  :: d_step { !isReset && YOUNGER(echoed, granted) < known -> known = YOUNGER(echoed, granted) }   /* learn */
  :: d_step { !isReset -> renew() }
  :: d_step { /* start */
       !isReset && !owns && known < LEASE;
       owns = true;
#ifndef IDLE_LEASE
       renew()
#endif
     }
  :: d_step { !isReset && owns -> owns = false }   /* stop */

  :: d_step { !isReset && feeder == HOLDS && left > 0 -> feeder = WRITING }   /* check */
#ifdef BLIND_OPEN
  :: d_step { !isReset && feeder == GONE -> feeder = OPENING }
#else
  :: d_step { !isReset && feeder == GONE && left > 0 -> feeder = OPENING }
#endif
  :: d_step { !isReset && (feeder == WRITING || feeder == OPENING) -> feeder = HOLDS; unfed = 0 }   /* write */
#ifndef NO_CLOSE
  :: d_step { !isReset && feeder >= HOLDS -> feeder = GONE; unfed = 0 }   /* close */
#endif
#ifdef NO_LOCK
  :: d_step { !isReset && !isSecondOpening && left > 0 -> isSecondOpening = true }
  :: d_step { !isReset && isSecondOpening && feeder == GONE -> isSecondOpening = false; feeder = HOLDS; unfed = 0 }
#endif

#ifdef KEEPER
  :: d_step { !isReset && isIndependent -> known = 0 }
  :: d_step { /* depend */
       isIndependent -> isIndependent = false;
#ifndef LATE_SETTINGS
       isKeeperIndependent = false
#endif
     }
  :: d_step { !isIndependent -> isKeeperIndependent = false }
  :: d_step { !isReset && !isIndependent -> echoed = 0; isEchoedSince = true }
  :: d_step { isEchoedSince -> isReliedOn = true }   /* rely */

  :: d_step { !isReset && isKeeperIndependent -> kept = LEASE }
  :: d_step { !isReset && !isTakenOver -> granted = 0; kept = LEASE }   /* The witness grants the keeper's request. */
  :: d_step { /* The survivor grants it. */
       !isReset -> kept = LEASE;
#ifndef UNCOUNTED_GRANT
       echoed = 0
#endif
     }
  :: d_step { !isReset && kept > 0 -> left = kept }
#ifdef SOFTWARE
  :: d_step { !isReset && kept > 0 -> untilReset = kept + SOFTWARE * TIMEOUT }
#endif
#endif

#ifdef HOSTS
  :: d_step { /* acknowledge */
       !isReset -> known = 0;
#ifdef LATE_RECORD
       isUnrecorded = true
#else
       echoed = 0
#endif
     }
  :: d_step { isUnrecorded -> isUnrecorded = false; echoed = 0 }   /* record */
  :: d_step { isVouchedFor = true }   /* vouch */
  :: d_step { !isReset && isVouchedFor -> granted = 0 }
  :: d_step { /* withdraw */
       isVouchedFor -> isVouchedFor = false;
#ifndef OLD_REPORT
       reported = granted
#endif
     }
  :: d_step { reported = granted }
  :: d_step { !isTakenOver -> isTakenOver = true; reported = granted }
#else
  :: d_step { !isTakenOver -> isTakenOver = true }
#endif
  :: d_step { /* fence */
       isReliedOn && isTakenOver && YOUNGER(echoed, WITNESS_SILENCE) >= NEEDED;
       assert(isReset || !owns)
     }
  od
}
