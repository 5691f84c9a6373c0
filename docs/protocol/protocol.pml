/*
 * A model of the replication protocol (README.md) for Spin: rounds, the choice of the log, and changes of the voters.
 * `npm run test:all -- protocol-model` visits all its states, and checks that no committed entry is lost.
 *
 * The model has three nodes, and any number of rounds, changes and lost disks. Five reductions keep it small:
 *
 * 1. One step is a round with its whole epoch. A node takes part in rounds in the order of their ballots (R5.8), and
 *    rounds without a common node do not affect each other. So the steps can be put into the order of their ballots.
 *    Crashes, partitions and lost messages decide only who promises, who adopts, and how far each log gets.
 * 2. The rules never look into an entry. So the model follows one entry, which any epoch may propose.
 * 3. The rules only compare ballots. So each node keeps the rank of its epoch among the present ones.
 * 4. Store ids decide only which blank nodes are intact (R2.2). So an epoch keeps just these nodes.
 * 5. The rules treat all nodes alike. So each step ends by sorting them, unless `KEEP_NAMES` is defined.
 *
 * The model assumes that the ack bounds are right, which epoch.pml checks. It leaves out learners, bootstrap, recovery,
 * the policy `votequorum`, reads, time and versions, the messages that a merge loses (F2), and reserved ballots
 * (R5.46), all of which the simulation covers. Neither has restores, or a disk that returns after it was replaced.
 *
 * Each `WITHOUT_…` removes one rule, and Spin then finds a loss. To see its schedule:
 *
 *   options='-DWITHOUT_JOINT_EPOCH -DKEEP_NAMES'; spin $options -run -bfs protocol.pml; spin $options -t protocol.pml
 */

/* A set of nodes is a number with one bit for each node. */
#define N 3
#define ALL 7
#define ONLY(n) (1 << (n))
#define HAS(set, n) (((set) & ONLY(n)) != 0)
#define SIZE(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2))
#define WITHIN(part, set) (((part) | (set)) == (set))
#define EACH_NODE for (n : 0 .. N - 1)

/* R5.37. `next` is empty unless the epoch is joint. An empty set needs nobody. */
#define MAJORITY(nodes, set) ((set) == 0 || 2 * SIZE((nodes) & (set)) > SIZE(set))
#define QUORUM(nodes, e) (MAJORITY(nodes, e.voters) && MAJORITY(nodes, e.next))

#if defined(WITHOUT_OLD_MAJORITY_IN_ROUNDS)
#define ROUND_QUORUM(nodes, e) MAJORITY(nodes, (e.next != 0 -> e.next : e.voters))
#elif defined(WITHOUT_NEW_MAJORITY_IN_ROUNDS)
#define ROUND_QUORUM(nodes, e) MAJORITY(nodes, e.voters)
#else
#define ROUND_QUORUM QUORUM
#endif

#if defined(WITHOUT_OLD_MAJORITY_IN_COMMITS)
#define COMMIT_QUORUM(nodes, e) MAJORITY(nodes, (e.next != 0 -> e.next : e.voters))
#elif defined(WITHOUT_NEW_MAJORITY_IN_COMMITS)
#define COMMIT_QUORUM(nodes, e) MAJORITY(nodes, e.voters)
#else
#define COMMIT_QUORUM QUORUM
#endif

typedef Epoch {
  byte rank;     /* higher for a later ballot; 0 on a blank node */
  byte voters;
  byte next;
  byte vouched;  /* blank nodes that it lists with their present store id */
}

/* The disks. */
Epoch epoch[N];  /* the last epoch that each node has adopted */
byte withEntry;  /* nodes whose log has the entry */
byte withRival;  /* nodes that have another entry at its index, which they received after a gap (F4) */
byte acked;      /* nodes whose ack of the entry was counted. The ack of a rival never is (R6.5) */
byte witnesses;  /* the participants of the epoch with this conflict */
byte lostSince;  /* those among them that have lost their disk since */
byte sawCommit;  /* nodes that have seen their joint epoch commit */

bool isCommitted;

/* Variables of one step. */
Epoch highest;   /* the highest epoch that a PROMISE shows */
Epoch installed;
byte present;    /* the nodes that promise */
byte current;    /* those whose PROMISE shows the highest epoch */
byte intact;
byte adopters;
byte observers;  /* the adopters that see the epoch commit */
byte ranks[N];
byte n;
bool isInBase;   /* whether the chosen log has the entry */

inline copy(to, from) {
  to.rank = from.rank; to.voters = from.voters; to.next = from.next; to.vouched = from.vouched
}

inline clear(e) { e.rank = 0; e.voters = 0; e.next = 0; e.vouched = 0 }

#define OPTION(part, nodes, set) :: WITHIN(nodes, set) -> part = nodes

inline chooseSubset(part, set) {
  if
  OPTION(part, 0, set) OPTION(part, 1, set) OPTION(part, 2, set) OPTION(part, 3, set)
  OPTION(part, 4, set) OPTION(part, 5, set) OPTION(part, 6, set) OPTION(part, 7, set)
  fi
}

inline forget(nodes) {
  withEntry = withEntry & ~nodes; withRival = withRival & ~nodes;
  acked = acked & ~nodes; sawCommit = sawCommit & ~nodes
}

/* R5.37 and R2.2: the highest epoch says who votes and who is intact. The coordinator's own epoch does not matter. */
inline collectPromises() {
  EACH_NODE {
    if
    :: HAS(present, n) && epoch[n].rank > highest.rank -> copy(highest, epoch[n])
    :: else
    fi
  }
  EACH_NODE {
    if
    :: HAS(present, n) ->
      current = current | (epoch[n].rank == highest.rank -> ONLY(n) : 0);
#ifdef WITHOUT_STORE_IDS
      intact = intact | ONLY(n)
#else
      intact = intact | (epoch[n].rank > 0 || HAS(highest.vouched, n) -> ONLY(n) : 0)
#endif
    :: else
    fi
  }
}

/*
 * The second case of R5.20: every voter is here, and those without their data cannot have committed anything alone.
 * R5.41 only makes the round wait more often, so the model does without it.
 */
#define VOTERS (highest.voters | highest.next)
#define HAS_LOST_MAJORITY(set) ((set) != 0 && MAJORITY(ALL & ~intact, set))
#if defined(WITHOUT_WAITING_FOR_LOST_DATA)
#define MAY_LACK_ENTRIES ((intact & VOTERS) == 0)
#elif defined(WITHOUT_LOST_NEW_VOTERS)
#define MAY_LACK_ENTRIES HAS_LOST_MAJORITY(highest.voters)
#else
#define MAY_LACK_ENTRIES (HAS_LOST_MAJORITY(highest.voters) || HAS_LOST_MAJORITY(highest.next))
#endif
#define NOTHING_IS_MISSING (WITHIN(VOTERS, present) && !MAY_LACK_ENTRIES)

/*
 * R6.4: a participant that is absent, or has lost its store, may have acked anything. Here, both ack bounds are exact.
 * With wider bounds, the coordinator would only have fewer choices.
 */
#ifdef WITHOUT_COUNTING_ACKS
#define MAY_BE_COMMITTED(nodes) false
#else
#define MAY_BE_COMMITTED(nodes) QUORUM(nodes & current & acked | witnesses & ~(intact & ~lostSince), highest)
#endif

/* R6.3 to R6.5. If the choice is ambiguous, nothing is installed. */
inline chooseLog() {
  if
  :: (withEntry & current) == 0 -> isInBase = false
  :: (withEntry & current) != 0 && (withRival & current) == 0 -> isInBase = true
  :: else ->
    if
    :: !MAY_BE_COMMITTED(withRival) -> isInBase = true
    :: !MAY_BE_COMMITTED(withEntry) -> isInBase = false
    :: (acked & current) != 0 -> isInBase = true /* by `certain` */
    :: else -> goto endOfStep
    fi
  fi
}

/* The property: no round gives up a committed entry, however many disks are lost. */
inline checkBase() {
  if
  :: isCommitted && !isInBase ->
    printf("Nodes %d promise, and choose a log without the committed entry.\n", present);
    assert(false)
  :: else
  fi
}

/* R5.39 and R5.40. A change of the voters has two epochs: from the old set to both, and from both to the new one. */
inline chooseVoters() {
  installed.voters = highest.voters;
  installed.next = highest.next;
  if
  :: highest.next == 0 ->
    /* A request may name any set. R5.39 demands more than this, but only so that the group keeps committing. */
    chooseSubset(installed.next, highest.voters | current);
    if
    :: installed.next == highest.voters || !MAJORITY(intact, installed.next) -> installed.next = 0
    :: else
    fi;
#ifdef WITHOUT_JOINT_EPOCH
    /* Even steps of a single node are not safe here. */
    if
    :: installed.next != 0 && SIZE(installed.next ^ highest.voters) == 1 -> installed.voters = installed.next
    :: else
    fi;
    installed.next = 0
#endif
#ifdef WITHOUT_COMMIT_BEFORE_END
  :: highest.next != 0 ->
#else
  :: highest.next != 0 && (sawCommit & current) != 0 ->
#endif
    installed.voters = highest.next;
    installed.next = 0
#ifdef WITHOUT_BAN_ON_CANCELLING
  :: highest.next != 0 -> installed.next = 0
#endif
  :: highest.next != 0 && (sawCommit & current) == 0 /* The joint epoch is installed again. */
  fi
}

/* R5.15 and R5.36: a node gets the base and the epoch, with its voters, in one write. Any node may fail first. */
inline adopt() {
  installed.rank = N + 1;
  installed.vouched = present;
  chooseSubset(adopters, present);
  if
  :: adopters == 0 -> goto endOfStep
  :: else
  fi;
  d_step {
    forget(adopters);
    EACH_NODE {
      if
      :: HAS(adopters, n) -> copy(epoch[n], installed)
      :: else
      fi
    }
    n = 0
  }
}

/* R7.3. Acks of the VIEW entry also commit the base. */
inline appendAndAck() {
  if
  :: isInBase ->
    withEntry = withEntry | adopters; acked = acked | adopters
  :: withEntry == 0 && !isCommitted ->
    chooseSubset(withEntry, adopters);
    chooseSubset(acked, withEntry);
    if
    :: withEntry != 0 ->
      chooseSubset(withRival, adopters & ~withEntry);
      witnesses = present
    :: else
    fi
  :: !isInBase
  fi;
  isCommitted = isCommitted || COMMIT_QUORUM(adopters & withEntry & acked, installed);
  if
  :: installed.next != 0 && COMMIT_QUORUM(adopters, installed) ->
    chooseSubset(observers, adopters);
    sawCommit = sawCommit | observers
  :: else
  fi
}

inline playRound() {
  chooseSubset(present, ALL);
  d_step { collectPromises(); n = 0 }
  /* R5.20 */
  if
  :: highest.rank > 0 && (ROUND_QUORUM(intact, highest) || NOTHING_IS_MISSING)
  :: else -> goto endOfStep
  fi;
  chooseLog();
  checkBase();
  chooseVoters();
  adopt();
  appendAndAck();
  printf("Nodes %d promise, voters %d and %d are installed, nodes %d adopt. Nodes %d have the entry; committed: %d.\n",
    present, installed.voters, installed.next, adopters, withEntry, isCommitted)
}

inline loseDisk() {
  select (n : 0 .. N - 1);
  present = ONLY(n);
  printf("Node %d loses its disk.\n", present);
  clear(epoch[n]);
  forget(present);
  lostSince = lostSince | present;
  EACH_NODE { epoch[n].vouched = epoch[n].vouched & ~present }
}

#define IF_BLANK(n) (epoch[n].rank == 0 -> ONLY(n) : 0)
#define BLANK (IF_BLANK(0) | IF_BLANK(1) | IF_BLANK(2))
#define IS_RIVAL(m, n) (HAS(withRival, m) && epoch[m].rank == epoch[n].rank)
#define HAS_CONFLICT(n) (HAS(withEntry, n) && (IS_RIVAL(0, n) || IS_RIVAL(1, n) || IS_RIVAL(2, n)))
#define IS_BELOW(m, n) (epoch[m].rank < epoch[n].rank)

/* Exchanges the nodes a and a + 1 if their ranks are in the wrong order. */
#define SWAP(set, a) set = set ^ (HAS(set, a) != HAS(set, a + 1) -> 3 << a : 0)
inline order(a) {
  if
  :: IS_BELOW(a + 1, a) ->
    copy(highest, epoch[a]); copy(epoch[a], epoch[a + 1]); copy(epoch[a + 1], highest);
    EACH_NODE { SWAP(epoch[n].voters, a); SWAP(epoch[n].next, a); SWAP(epoch[n].vouched, a) }
    SWAP(withEntry, a); SWAP(withRival, a); SWAP(acked, a);
    SWAP(witnesses, a); SWAP(lostSince, a); SWAP(sawCommit, a)
  :: else
  fi
}

/* Makes states equal that differ only in their ballot numbers, the names of their nodes, or unused variables. */
inline normalize() {
  d_step {
    EACH_NODE { ranks[n] = (epoch[n].rank > 0 -> 1 + IS_BELOW(0, n) + IS_BELOW(1, n) + IS_BELOW(2, n) : 0) }
    EACH_NODE { epoch[n].rank = ranks[n]; epoch[n].vouched = epoch[n].vouched & BLANK; ranks[n] = 0 }
    /* Only a conflict in the logs makes the rules look at the ack bounds. */
    if
    :: HAS_CONFLICT(0) || HAS_CONFLICT(1) || HAS_CONFLICT(2) -> lostSince = lostSince & witnesses
    :: else -> withRival = 0; witnesses = 0; lostSince = 0; acked = 0
    fi;
#ifndef KEEP_NAMES
    order(0); order(1); order(0);
#endif
    clear(highest); clear(installed);
    present = 0; current = 0; intact = 0; adopters = 0; observers = 0; n = 0; isInBase = false
  }
}

active proctype group() {
  /* Node 0 has begun the group. Changes lead from there to every other voter set. */
  epoch[0].rank = 1; epoch[0].voters = ONLY(0);
  do
  :: atomic {
      if
      :: playRound()
      :: loseDisk()
      fi;
endOfStep:
      skip;
      normalize()
    }
  od
}
