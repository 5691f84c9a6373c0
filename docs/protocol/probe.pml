/*
 * A model of reads in the ring (README.md, R12.2 to R12.4) for Spin. `npm run test:all -- protocol-model` visits all its
 * states, and checks that no read misses an entry that was confirmed before it started.
 *
 * The reader is one of three voters, a learner beside them, or the only voter. It starts two reads, and stays in epoch b,
 * whose base is entry 1. The epoch may append entry 2, and entry 3 stands for a commit in a later epoch. Any other voter
 * may start as a joiner, which counts acks and responds to PROBEs, but neither acks nor commits until it adopts b.
 *
 * As in epoch.pml, each node delivers or skips a message at the moment when the ring orders it, and it may skip any
 * message of another node (F4). An entry counts as confirmed as soon as the ring has ordered enough acks, because some
 * learner may have delivered them all. F5 restricts only the SEENs: the model lets acks and PROBEs through after a gap,
 * because their sender may have been waiting for the missing message when it sent them.
 *
 * The model leaves out:
 *
 * - the entries' contents, because epoch.pml checks that a committed index always has the same entry;
 * - rounds and ballots: it assumes that the base contains all earlier commits (I2);
 * - the reader's next epoch, in which open reads start over, and restarts of the reader;
 * - other numbers of voters, changes of the voters, recovery and the policy `votequorum`;
 * - losses at a merge (F2), which R5.12 keeps out of an epoch;
 * - a second reader, the direct channel (reads.pml), and whether every read is eventually served.
 *
 * Each `WITHOUT_…` removes one rule or one fact about Corosync, and Spin then finds a stale read. To see its schedule:
 *
 *   spin -DWITHOUT_SEEN_INDEX -run -noreduce probe.pml; spin -DWITHOUT_SEEN_INDEX -t probe.pml
 */

#define BASE 1
#define LAST 2
#define LATER (LAST + 1)
#define LEARNER 3
#define READS 2
#define NONE 255

#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define WHEN(condition, action) if :: condition -> action :: else fi
#define VOTES(n) ((n) < voters)

/* The highest value that a majority of the voters reached, given the values of nodes 0 to 2 */
#define BY_MAJORITY(a, b, c) (voters == 1 -> (a) : MAX(MIN(a, b), MIN(MAX(a, b), c)))

mtype = { ACK, PROBE };

byte voters = 3;
byte confirmed = BASE;  /* the highest index that is committed anywhere */

/* Corosync */
byte ordered[3];        /* each voter's highest ack that the ring ordered */
bool isPastGap[4];
byte queued[6] = NONE;  /* the index in each SEEN that waits to be ordered */
#define QUEUED(voter, probe) queued[3 * ((probe) - 1) + (voter)]

/* The replicas */
bool isJoiner[3];
bool hasLeft[3];        /* whether the voter promised a later ballot */
byte owed[3];           /* number of the PROBE to which the voter has yet to respond, or 0 */
byte acks[12];
#define COUNTED(n, voter) acks[3 * (n) + (voter)]
#define ACKED_BY_MAJORITY(n) BY_MAJORITY(COUNTED(n, 0), COUNTED(n, 1), COUNTED(n, 2))

/* The reader */
byte reader;
byte commit;
byte started;           /* number of reads that started */
byte neededByNewest;    /* `confirmed` at the start of the newest read */
byte neededByProbe;     /* the same for the newest read that shares the open PROBE */
bool needsProbe;        /* whether a read started after the last PROBE was sent */
byte number;            /* of the last PROBE */
bool isOpen, isOrdered; /* the state of that PROBE */
bool hasSeen[3];        /* the voters that count for it */
bool isStale;

/* Temporary values, which are reset after each step so that equal states look equal */
byte n, sender, value;

/* F1: a node delivers its own messages. */
#ifdef WITHOUT_OWN_ACK_DELIVERY
#define MAY_SKIP(type) (n != sender || type == ACK)
#else
#define MAY_SKIP(type) (n != sender)
#endif

/* F5: a message that is sent after a gap is ordered only in a later ring, where b is over. */
#ifdef WITHOUT_F5_FOR_SEEN
#define SENDS_IN_THIS_RING(voter) true
#else
#define SENDS_IN_THIS_RING(voter) !isPastGap[voter]
#endif

/* R12.2: a SEEN carries the highest index for which its sender delivered enough acks. A joiner's `commit` is lower. */
#if defined(WITHOUT_SEEN_INDEX)
#define INDEX(voter) 0
#elif defined(WITHOUT_JOINER_INDEX)
#define INDEX(voter) (isJoiner[voter] -> 0 : ACKED_BY_MAJORITY(voter))
#else
#define INDEX(voter) ACKED_BY_MAJORITY(voter)
#endif

/* R12.2: a voter does not respond after it promised a later ballot. */
#ifdef WITHOUT_SILENCE_AFTER_PROMISE
#define IS_IN_EPOCH(voter) true
#else
#define IS_IN_EPOCH(voter) !hasLeft[voter]
#endif

/* R12.2: a majority must have delivered the PROBE, and a learner is no part of it. */
#if defined(WITHOUT_SEEN_MAJORITY)
#define IS_SEEN isOrdered
#elif defined(WITHOUT_VOTERS_ONLY)
#define IS_SEEN (hasSeen[0] + hasSeen[1] + hasSeen[2] + (reader == LEARNER && isOrdered) >= 2)
#else
#define IS_SEEN BY_MAJORITY(hasSeen[0], hasSeen[1], hasSeen[2])
#endif

/* R12.3 */
#ifdef WITHOUT_COMMITTED_BASE
#define HAS_BASE true
#else
#define HAS_BASE (commit >= BASE)
#endif

/* R12.4: a read uses neither an earlier PROBE nor the SEEN for one. */
#ifdef WITHOUT_FRESH_PROBE
#define NEEDED neededByNewest
#else
#define NEEDED neededByProbe
#endif
#ifdef WITHOUT_PROBE_NUMBERS
#define BELONGS(probe) true
#else
#define BELONGS(probe) (probe == number)
#endif

#define CAN_RESPOND(n) (VOTES(n) && n != reader && IS_IN_EPOCH(n) && SENDS_IN_THIS_RING(n))

/* The ring */

inline onAck() {
  COUNTED(n, sender) = value;
#ifdef WITHOUT_DEDICATED_SEEN
  /* R12.2: an ack that follows the PROBE is no substitute for a SEEN. */
  WHEN(n == reader && isOrdered, hasSeen[sender] = true);
#endif
  WHEN(n == reader, commit = MAX(commit, ACKED_BY_MAJORITY(n)))
}

inline onProbe() {
  if
  :: n == reader -> WHEN(VOTES(n), hasSeen[n] = true)
  :: else -> owed[n] = value
  fi
}

/* A voter that can no longer respond has no effect on the reader, so the model does not track what it delivers. */
inline order(type) {
  printf("The ring orders %e %d of node %d\n", type, value, sender);
  for (n : 0 .. LEARNER) {
    if
    :: n == reader || CAN_RESPOND(n) ->
      if
      :: type == ACK -> onAck()
      :: type == PROBE -> onProbe()
      :: MAY_SKIP(type) -> printf("Node %d skips it\n", n); isPastGap[n] = true
      fi
    :: else
    fi
  }
}

/* The voters */

/* The ack may have waited in the daemon, so it can be ordered after its sender left the epoch. */
inline orderAck() {
  select (value : MAX(ordered[sender], BASE) + 1 .. LAST);
  ordered[sender] = value;
  confirmed = MAX(confirmed, BY_MAJORITY(ordered[0], ordered[1], ordered[2]));
  order(ACK)
}

inline sendSeen() {
  printf("Node %d sends SEEN %d with index %d\n", sender, owed[sender], INDEX(sender));
  QUEUED(sender, owed[sender]) = INDEX(sender);
  owed[sender] = 0
}

/* R12.2. A SEEN that the reader skips simply stays in the queue. */
inline deliverSeen(probe) {
  printf("The reader delivers SEEN %d of node %d\n", probe, sender);
  WHEN(isOpen && BELONGS(probe) && commit >= QUEUED(sender, probe), hasSeen[sender] = true);
  QUEUED(sender, probe) = NONE
}

inline promise() {
  printf("Node %d promises a later ballot\n", sender);
  hasLeft[sender] = true;
  WHEN(BY_MAJORITY(hasLeft[0], hasLeft[1], hasLeft[2]), confirmed = LATER)
}

inline playVoter() {
  select (sender : 0 .. voters - 1);
  if
  :: isJoiner[sender] -> printf("Node %d adopts the epoch\n", sender); isJoiner[sender] = false
  :: !isJoiner[sender] && ordered[sender] < LAST -> orderAck()
  :: owed[sender] != 0 && CAN_RESPOND(sender) -> sendSeen()
  :: QUEUED(sender, 1) != NONE -> deliverSeen(1)
  :: QUEUED(sender, 2) != NONE -> deliverSeen(2)
  :: sender != reader && !hasLeft[sender] -> promise()
  :: else
  fi
}

/* The reader */

inline startRead() {
  printf("A read starts after entry %d was confirmed\n", confirmed);
  started++;
  neededByNewest = confirmed;
  needsProbe = true
}

inline sendProbe() {
  number++;
  isOpen = true;
  neededByProbe = neededByNewest;
  needsProbe = false
}

inline serveReads() {
  printf("Node %d serves the reads of PROBE %d at index %d\n", reader, number, commit);
  isStale = commit < NEEDED;
  assert(!isStale);

  isOpen = false; isOrdered = false; neededByProbe = 0;
  hasSeen[0] = false; hasSeen[1] = false; hasSeen[2] = false
}

inline forgetSilentVoters() {
  for (n : 0 .. 2) {
    WHEN(n != reader && !CAN_RESPOND(n), owed[n] = 0; COUNTED(n, 0) = 0; COUNTED(n, 1) = 0; COUNTED(n, 2) = 0)
  }
}

active proctype group() {
  atomic {
    if
    :: reader = 0; voters = 1
    :: reader = 0
    :: reader = LEARNER
    fi;
    select (commit : 0 .. BASE);

    /* A joiner that adopts before anything else happens is an ordinary voter. */
    isJoiner[0] = reader != 0; isJoiner[1] = true; isJoiner[2] = true
  }

  do
  :: atomic {
      if
      :: started < READS -> startRead()
      :: needsProbe && !isOpen -> sendProbe()
      :: isOpen && !isOrdered -> isOrdered = true; sender = reader; value = number; order(PROBE)
      :: isOpen && IS_SEEN && HAS_BASE -> serveReads()
      :: playVoter()
      fi;
      d_step { forgetSilentVoters(); n = 0; sender = 0; value = 0 }
    }
  od
}
