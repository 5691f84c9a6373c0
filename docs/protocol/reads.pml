/*
 * A model of reads on the direct channel (README.md, R12.4, R12.6 and R12.7) for Spin. `npm run test:all --
 * protocol-model` visits all its states, and checks that no read misses an entry that was committed before it started.
 *
 * The model has three voters, a reader that is one of them or a learner, two reads and two ASKs. The reader stays in
 * epoch b, whose base is entry 1. The epoch may append entry 2. Entry 3 stands for a commit in a later epoch.
 * protocol.pml checks that a committed index always has the same entry, so this model needs only the indexes.
 *
 * An entry counts as committed as soon as a majority has sent its acks. Each replica learns this at any later time. A
 * message that was sent can be received any number of times, so the channel loses, delays, duplicates and reorders.
 *
 * Each `WITHOUT_…` removes one rule, and Spin then finds a stale read. To see its schedule:
 *
 *   spin -DWITHOUT_WAITING -run -bfs reads.pml; spin -DWITHOUT_WAITING -t -p reads.pml
 */

#define BASE 1
#define LAST 2
#define LATER 3
#define LEARNER 3
#define MAJORITY(a, b, c) ((a) + (b) + (c) >= 2)
#define MAX(a, b) ((a) > (b) -> (a) : (b))

byte acked[3] = BASE;   /* the highest ack that each voter has sent in b, or the base */
byte commit[4];         /* what each replica knows to be committed */
bool hasLeft[3];        /* whether the voter has promised a later ballot */
byte committed = BASE;  /* the highest index that is committed anywhere */

byte reader;
byte started;           /* number of reads that have started */
byte needed[3];         /* for each read, `committed` at its start */

byte number;            /* of the last ASK */
bool isOpen;
byte shared;            /* number of reads that had started when the last ASK was sent */
byte responders;        /* one bit for each voter whose response was counted */
byte k;
byte responses[9];      /* at 3 * ASK + voter: 1 << the index in its response. A second one could only be higher */

#define HAS_ACKED(v) (acked[v] > committed)
#define HAS_RESPONDED(v) ((responders >> v) & 1)
#define IS_CONFIRMED (isOpen && MAJORITY(HAS_RESPONDED(0), HAS_RESPONDED(1), HAS_RESPONDED(2)))

/* R12.6 */
#if defined(WITHOUT_ACK_IN_RESPONSE)
#define INDEX(v) MAX(commit[v], BASE)
#elif defined(WITHOUT_BASE_IN_RESPONSE)
#define INDEX(v) (acked[v] > BASE -> acked[v] : 0)
#else
#define INDEX(v) acked[v]
#endif
#ifdef WITHOUT_PROMISE_CHECK
#define MAY_RESPOND(v) true
#else
#define MAY_RESPOND(v) !hasLeft[v]
#endif

/* R12.7 */
#ifdef WITHOUT_OWN_ACK
#define OWN_INDEX MAX(commit[reader], BASE)
#else
#define OWN_INDEX INDEX(reader)
#endif
#ifdef WITHOUT_ASK_NUMBERS
#define BELONGS(ask) true
#else
#define BELONGS(ask) (ask == number)
#endif
#ifdef WITHOUT_WAITING
#define AWAITED BASE
#else
#define AWAITED k
#endif

/* R12.4 */
#ifdef WITHOUT_FRESH_ASK
#define NEWEST_SERVED started
#else
#define NEWEST_SERVED shared
#endif

#define LEARNS(n) \
  :: d_step { MAJORITY(acked[0] > commit[n], acked[1] > commit[n], acked[2] > commit[n]) -> commit[n]++ }

#define RECEIVES(v, ask, index) \
  :: d_step { isOpen && !IS_CONFIRMED && BELONGS(ask) && ((responses[3 * ask + v] >> index) & 1) -> \
       responders = responders | (1 << v); k = MAX(k, index) }

#define RESPONDS(v, ask) \
  :: d_step { v != reader && ask <= number && responses[3 * ask + v] == 0 && MAY_RESPOND(v) -> \
       responses[3 * ask + v] = 1 << INDEX(v) } \
  RECEIVES(v, ask, 0) RECEIVES(v, ask, 1) RECEIVES(v, ask, 2)

#define VOTER(v) \
  :: d_step { !hasLeft[v] && acked[v] < LAST -> acked[v]++; \
       committed = committed + MAJORITY(HAS_ACKED(0), HAS_ACKED(1), HAS_ACKED(2)) } \
  :: d_step { !hasLeft[v] && v != reader -> hasLeft[v] = true } \
  RESPONDS(v, 1) RESPONDS(v, 2)

active proctype group() {
  if
  :: reader = 0
  :: reader = LEARNER
  fi;
end:
  do
  VOTER(0) VOTER(1) VOTER(2)
  LEARNS(reader)
#ifdef WITHOUT_ACK_IN_RESPONSE
  LEARNS(1) LEARNS(2)
#endif
  :: d_step { MAJORITY(hasLeft[0], hasLeft[1], hasLeft[2]) -> committed = LATER }
  :: d_step { started < 2 -> started++; needed[started] = committed }
  /* The reader may also give up an open ASK, because a PROBE has served its reads. */
  :: d_step { number < 2 && started > shared ->
       number++; isOpen = true; shared = started;
       if
       :: reader == LEARNER -> responders = 0; k = 0
       :: else -> responders = 1 << reader; k = OWN_INDEX
       fi }
  :: d_step { IS_CONFIRMED && commit[reader] >= AWAITED ->
       assert(commit[reader] >= needed[NEWEST_SERVED]);
       isOpen = false }
  od
}
