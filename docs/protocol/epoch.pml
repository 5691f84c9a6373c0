/*
 * A model of one epoch for Spin, message by message. Three voters propose and ack, their ring breaks, any of them may
 * restart, and two or all three run one round. The model covers steps 5 and 6 of safety.md, which protocol.pml assumes.
 * `npm run test:all -- protocol-model` visits all its states, and checks two properties:
 *
 * - The round's base contains every entry that any replica committed.
 * - The round waits (R6.5) only if one voter is absent, the logs of the other two conflict, and both have wide bounds.
 *
 * A voter has *wide bounds* if it restarted, or left the epoch for any reason other than the end of the ring. Its
 * `possible` then includes acks that never came back to it (R7.5, R7.7).
 *
 * The ring needs no queue, because to the other nodes, a node that reads late looks like one that acks late. Each node
 * therefore delivers or skips a message at the moment when the ring orders it. It may skip any message of another node,
 * whatever its neighbours do, which covers all partitions and all gaps (F3, F4).
 *
 * The model leaves out:
 *
 * - any other number of voters, and more than three proposals;
 * - learners, standbys, joiners, snapshots, changes of the voters, recovery and the policy `votequorum`;
 * - lost disks, and collisions of the hash;
 * - other epochs: all voters start in this one, and index 0 is the last entry that they all know to be committed;
 * - losses at a merge (F2), which R5.12 keeps out of an epoch;
 * - the round's messages and ballots: the round is a single step.
 *
 * Each `WITHOUT_…` removes one rule or one fact about Corosync, and Spin then finds a lost entry. `LOSS_ONLY` turns off
 * the second property, which could otherwise fail first. To see a schedule:
 *
 *   spin -DLOSS_ONLY -DWITHOUT_SENT_ACKS -run -noreduce epoch.pml; spin -DLOSS_ONLY -DWITHOUT_SENT_ACKS -t epoch.pml
 *
 * With `FORBID_WAITING` instead, Spin shows a schedule in which a live majority has to wait.
 */

#ifndef PROPOSALS
#define PROPOSALS 3 /* at most 3 */
#endif

#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define MEDIAN(a, b, c) MAX(MIN(a, b), MIN(MAX(a, b), c))
#define WHEN(condition, action) if :: condition -> action :: else fi
#define EACH_NODE for (n : 0 .. 2)

/* A set has one bit for each element. */
#define ALL 7
#define ONLY(n) (1 << (n))
#define EXCEPT(n) (ALL & ~ONLY(n))
#define HAS(set, n) (((set) >> (n)) & 1)
#define SIZE(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2))
#define NODES_WHERE(TEST) (TEST(0) | TEST(1) << 1 | TEST(2) << 2)

/* Proposals are numbered in the ring's order, so a log is simply a set of proposals. It also serves as its own chain. */
#define PREFIX(log, i) ((i) == 0 -> 0 : (SIZE(log) <= (i) -> log : (SIZE(log & 3) == (i) -> log & 3 : log & 1)))
#define EXTENDS(log, part) (PREFIX(log, SIZE(part)) == (part))

/* PREPARE also stands for the confchg of a process that joins or leaves, which is ordered and skipped the same way. */
mtype = { PROPOSE, ACK, PREPARE };

/* Corosync */
byte pastGap;    /* the nodes that skipped a message */
byte ackable[3]; /* number of entries that each node delivered early enough to ack them in this ring */
byte ordered[3]; /* each node's highest ack that the ring ordered */
byte proposals;

/* The replicas */
byte inEpoch = ALL;
byte wide;       /* the nodes with wide bounds */
byte logs[3], commit[3], certain[3], possible[3];
byte acks[9];
#define COUNTED(n, voter) acks[3 * (n) + (voter)]

byte confirmed;  /* the longest log that any replica committed */
bool isLost;

/* The round */
byte present;    /* the nodes that promised */
byte base;
byte followers;  /* the nodes whose logs continue the base */
byte eligible;   /* the followers whose next entry may be chosen */

/* Temporary values, which are reset after each step so that equal states look equal */
byte n, i, sender, body, receivers, ackers;

/* F1: even after a gap, a node delivers its own ordered messages before the ring's confchg. */
#ifdef WITHOUT_OWN_DELIVERY
#define MAY_SKIP_OWN HAS(pastGap, sender)
#else
#define MAY_SKIP_OWN false
#endif

/* F5: a message that is sent after a gap is ordered only in a later ring. */
#ifdef WITHOUT_F5_FOR_ACKS
#define SENDS_IN_THIS_RING true
#else
#define SENDS_IN_THIS_RING !HAS(pastGap, n)
#endif

/* R6.3: the base is the end of the last candidate that is left. */
#ifdef WITHOUT_LAST_CANDIDATE
#define IS_BASE_COMPLETE (followers != present)
#else
#define IS_BASE_COMPLETE (followers == 0)
#endif

/* R6.4: an entry may be committed if its ackers and the absent voters are a majority. */
#if defined(WITHOUT_COUNT_AT_FORK)
#define MAY_BE_COMMITTED false
#elif defined(WITHOUT_ABSENT_ACKERS)
#define MAY_BE_COMMITTED (SIZE(ackers) >= 2)
#else
#define MAY_BE_COMMITTED (SIZE(ackers | ALL & ~present) >= 2)
#endif

/* R7.2: an ack counts only if its chain matches. */
#ifdef WITHOUT_ACK_CHAIN
#define ACK_FITS (SIZE(body) <= SIZE(logs[n]))
#else
#define ACK_FITS EXTENDS(logs[n], body)
#endif

#if defined(LOSS_ONLY)
#define MAY_WAIT true
#elif defined(FORBID_WAITING)
#define MAY_WAIT false
#else
#define MAY_WAIT (present != ALL && (present & ~wide) == 0)
#endif

/* The epoch */

/* R5.1. From now on, the node's log and `certain` stay as they are. */
inline leave() {
  inEpoch = inEpoch & EXCEPT(n);
  pastGap = pastGap & inEpoch;
  COUNTED(n, 0) = 0; COUNTED(n, 1) = 0; COUNTED(n, 2) = 0
}

/* R7.5. The other nodes do not notice this, and continue to count the node's acks. */
inline leaveAlone() {
  printf("Node %d leaves the epoch\n", n);
#ifndef WITHOUT_SENT_ACKS
  wide = wide | ONLY(n);
#endif
  leave()
}

/* R7.5. Another node may skip the PREPARE, and still deliver this node's next ack. */
inline onPrepare() {
#ifndef WITHOUT_SENT_ACKS_AT_PREPARE
  wide = wide | ONLY(n);
#endif
  leave()
}

inline onPropose() {
  logs[n] = logs[n] | body;
  WHEN(SENDS_IN_THIS_RING, ackable[n]++)
}

/* R7.3, R7.4 */
inline countAck() {
  COUNTED(n, sender) = SIZE(body);
  commit[n] = MEDIAN(COUNTED(n, 0), COUNTED(n, 1), COUNTED(n, 2));

  certain[n] = MAX(certain[n], commit[n]);
#ifndef WITHOUT_CERTAIN_OF_OWN_ACKS
  certain[n] = MAX(certain[n], COUNTED(n, n));
#endif

  /* If two committed logs conflict, no base can contain both. */
  i = PREFIX(logs[n], commit[n]);
  isLost = !EXTENDS(i, confirmed) && !EXTENDS(confirmed, i);
  assert(!isLost);
  confirmed = confirmed | i
}

inline deliver(type) {
  if
  :: type == PROPOSE -> onPropose()
  :: type == PREPARE -> onPrepare()
  :: type == ACK && ACK_FITS -> countAck()
  :: else -> leaveAlone()
  fi
}

/* The ring orders a message, which any node except the sender may skip. */
inline order(type) {
  if
  :: receivers = ALL
  :: receivers = EXCEPT((sender + 1) % 3)
  :: receivers = EXCEPT((sender + 2) % 3)
  :: receivers = ONLY(sender)
  :: MAY_SKIP_OWN -> receivers = EXCEPT(sender)
  fi;

  d_step {
    printf("%e %d of node %d reaches the set %d\n", type, body, sender, receivers);
    pastGap = pastGap | inEpoch & ~receivers;
    EACH_NODE { WHEN(HAS(inEpoch & receivers, n), deliver(type)) }
    receivers = 0
  }
}

inline playStep() {
  select (sender : 0 .. 2);
  if
  :: proposals < PROPOSALS ->
    body = ONLY(proposals);
    proposals++;
    order(PROPOSE)

  /* R7.1. An ack may cover several entries, and may still wait in the daemon when its sender leaves the epoch. */
  :: ordered[sender] < ackable[sender] ->
    select (i : ordered[sender] + 1 .. ackable[sender]);
    ordered[sender] = i;
    body = PREFIX(logs[sender], i);
    order(ACK)

  :: order(PREPARE)

  /* The process or its daemon dies, its disk lags, or it receives a view that does not prove the end of the ring. */
  :: HAS(inEpoch, sender) -> n = sender; leaveAlone()
  fi;
  n = 0; i = 0; sender = 0; body = 0
}

/* The end of the ring */

inline breakRing() {
  EACH_NODE { leave(); ackable[n] = 0 }
  proposals = 0
}

/* R7.5. The highest ack that the node sent is i, which may be more than the ring ordered. */
inline setBounds() {
  select (i : ordered[n] .. SIZE(logs[n]));
#ifdef WITHOUT_FINAL_CERTAIN
  certain[n] = MAX(certain[n], i);
#endif
  possible[n] = (HAS(wide, n) -> MAX(certain[n], i) : certain[n])
}

/* R7.7. The disk has at least the acked entries, but its `certain` and `commit` may be of any age. */
inline restart() {
  printf("Node %d restarts\n", n);
  wide = wide | ONLY(n);

  select (i : ordered[n] .. SIZE(logs[n]));
  logs[n] = PREFIX(logs[n], i);
  select (i : 0 .. MIN(certain[n], SIZE(logs[n])));
  certain[n] = i;
  select (i : 0 .. MIN(commit[n], certain[n]));
  commit[n] = i;

#ifdef WITHOUT_STORED_CERTAIN
  certain[n] = SIZE(logs[n]);
#endif
#ifdef WITHOUT_POSSIBLE_AFTER_CRASH
  possible[n] = certain[n]
#else
  possible[n] = SIZE(logs[n])
#endif
}

/* The round, as in choose-log.ts. Node n's branch consists of the followers that have the same entry at index i. */

#define CONTINUES_BASE(m) (HAS(present, m) && SIZE(logs[m]) >= i && EXTENDS(logs[m], base))
#define HAS_SAME_ENTRY(m) (PREFIX(logs[m], i) == PREFIX(logs[n], i))
#define BRANCH (followers & NODES_WHERE(HAS_SAME_ENTRY))
#define MAY_HAVE_ACKED(m) (possible[m] >= i)
#define IS_CERTAIN(m) (certain[m] >= i)
#define IS_LONGER(m) (SIZE(logs[m]) > SIZE(logs[n]))

inline pickEligible() {
  if
  :: HAS(eligible, 0) -> n = 0
  :: HAS(eligible, 1) -> n = 1
  :: HAS(eligible, 2) -> n = 2
  fi
}

/* Any of the longest logs can have the lowest chain. */
inline pickLongest() {
  EACH_NODE { WHEN(HAS(followers, n) && (followers & NODES_WHERE(IS_LONGER)) == 0, eligible = eligible | ONLY(n)) }
  pickEligible()
}

/* R6.5, if more than one entry may be committed */
inline breakTie() {
  eligible = eligible & NODES_WHERE(IS_CERTAIN);
  if
  :: eligible != 0 ->
    pickEligible();
    if
    :: (eligible & ~BRANCH) != 0 ->
      printf("Two nodes are certain of conflicting entries\n");
#ifndef LOSS_ONLY
      assert(false);
#endif
      goto done
    :: else
    fi

  :: else ->
#ifdef WITHOUT_WAITING_AT_TIE
    pickLongest()
#else
    printf("The round waits\n");
    assert(MAY_WAIT);
    goto done
#endif
  fi
}

/* R6.4, R6.5. Sets n to a node whose entry at index i is chosen. */
inline chooseEntry() {
  eligible = 0;
  EACH_NODE {
    ackers = BRANCH & NODES_WHERE(MAY_HAVE_ACKED);
    WHEN(HAS(followers, n) && MAY_BE_COMMITTED, eligible = eligible | ONLY(n))
  }

  if
  :: eligible == 0 -> pickLongest()
  :: else -> pickEligible(); WHEN(eligible != BRANCH, breakTie())
  fi
}

inline playRound() {
  /* The nodes are interchangeable, so it is enough to let node 0 be absent. */
  if
  :: present = EXCEPT(0)
  :: present = ALL
  fi;

  /* R6.2 */
  EACH_NODE {
    printf("Node %d has log %d, certain %d and possible %d\n", n, logs[n], certain[n], possible[n]);
    WHEN(HAS(present, n) && commit[n] > SIZE(base), base = PREFIX(logs[n], commit[n]))
  }

  /* R6.3 */
  do
  :: i = SIZE(base) + 1;
    followers = NODES_WHERE(CONTINUES_BASE);
    WHEN(IS_BASE_COMPLETE, break);
    chooseEntry();
    base = PREFIX(logs[n], i)
  od;

  printf("The set %d chooses log %d, and log %d was confirmed\n", present, base, confirmed);
  isLost = !EXTENDS(base, confirmed);
  assert(!isLost)
}

active proctype group() {
#ifdef WITHOUT_BOUNDS_RESET
  certain[2] = 1; /* R7.4: left over from an earlier epoch */
#endif

  do
  :: atomic { playStep() }
  :: d_step { breakRing() }; break
  od;

  EACH_NODE {
    atomic {
      if
      :: setBounds()
      :: restart()
      fi;
      ordered[n] = 0; i = 0
    }
  }

  atomic { playRound(); done: skip }
}
