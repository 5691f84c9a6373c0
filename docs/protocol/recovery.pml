/*
 * A model of recovery (membership.md, R5.57 to R5.60) for Spin. `npm run test:all -- protocol-model` visits all its states.
 * It checks that:
 *
 * - a replica commits nothing more for its group once it has received the id of a later group with its origin;
 * - no step but a reset removes a committed entry from a disk;
 * - no replica retires because of a group from which its own was recovered.
 *
 * The operator is careless: between any two steps, any node can be reset, or recovered even if its clock is behind. Nodes
 * also restart at any time. A crash before the retirement is on disk counts as the loss of the message that caused it.
 *
 * protocol.pml checks the rounds within one group, so a round is one step here, and may also change the voters. Any nodes
 * can hold a round, and any message can reach any node or none. All groups have one origin and the policy `majority`. A log
 * is a set of entries, and all sets are bit masks.
 *
 * Each `WITHOUT_…` removes one rule, and Spin then finds a violation. To see its schedule:
 *
 *   spin -DWITHOUT_RETIRING -run -bfs recovery.pml; spin -DWITHOUT_RETIRING -t -p recovery.pml
 */

#define N 3
#ifndef RECOVERIES
#define RECOVERIES 2
#endif
/* The number of commands in all groups together. */
#ifndef COMMANDS
#define COMMANDS 1
#endif
#define ALL ((1 << N) - 1)
#define HAS(set, i) (((set) >> (i)) & 1)
#define WITHIN(a, b) (((a) & ~(b)) == 0)
#define ADD(set, i) set = set | (1 << (i))
#define REMOVE(set, i) set = set & ~(1 << (i))
#define SIZE(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2))
#define IS_MAJORITY(nodes, g) (2 * SIZE((nodes) & voters[g]) > SIZE(voters[g]))

/* Groups are numbered in the order of their creation. The number stands in for the random part of the id. */
#define EMPTY 0
#define FIRST 1
#define GROUPS (FIRST + RECOVERIES + 1)
#define REPLACES(a, b) (b != EMPTY && (started[a] > started[b] || (started[a] == started[b] && a > b)))

byte groups = FIRST;     /* the highest group so far */
byte commands;           /* the number of commands so far */
byte started[GROUPS];    /* of each group: the start in its id */
byte ancestors[GROUPS];  /* of each group: those from which it was recovered */
byte voters[GROUPS];
byte members[GROUPS];    /* of each group: the participants of its last epoch that still have their disks */
byte proposed[GROUPS];   /* of each group: the longest log that a member can have */
byte acked[GROUPS];      /* of each group: the members that have acked all of `proposed` */

byte group[N] = FIRST;   /* on each node's disk */
byte entries[N];         /* on each node's disk */
byte committed[N];       /* the entries that each node has ever committed since its last reset */
byte retired;            /* the nodes that have retired, according to their memory */
byte retiredOnDisk;
byte inEpoch = ALL;
byte informed;           /* the nodes that have received a later id, whatever they did about it */

/* Each step resets these, so that they do not multiply the states. */
byte i, g, participants, chosen;
#define RESET i = 0; g = 0; participants = 0; chosen = 0

/* The nodes in `view` that belong to group `leading` continue it, and take the empty nodes along. */
inline round() {
  g = leading;
  for (i : 0 .. N - 1) {
    if
    :: HAS(view, i) && group[i] == g && !HAS(retired, i) -> ADD(participants, i)
    :: else
    fi
  }
  if
  :: IS_MAJORITY(participants, g) ->
    for (i : 0 .. N - 1) { chosen = chosen | (HAS(participants & members[g], i) -> entries[i] : 0) }
    for (i : 0 .. N - 1) {
      if
      :: HAS(view, i) && group[i] == EMPTY -> ADD(participants, i)
#ifdef WITHOUT_STRANGERS
      :: HAS(view, i) && REPLACES(g, group[i]) -> ADD(participants, i); REMOVE(informed, i)
#endif
      :: else
      fi;
      if
      :: HAS(participants, i) ->
        assert(WITHIN(committed[i], chosen));
        group[i] = g;
        entries[i] = chosen
      :: else
      fi
    }
    voters[g] = (changesVoters -> participants : voters[g]);
    members[g] = participants;
    proposed[g] = chosen;
    acked[g] = participants;
    inEpoch = inEpoch | participants
  :: else
  fi
}

/* R5.60 */
inline receive(n, other) {
  assert(!HAS(ancestors[group[n]], other));
  ADD(informed, n);
#ifndef WITHOUT_RETIRING
  ADD(retired, n);
#ifndef WITHOUT_LEAVING_THE_EPOCH
  REMOVE(inEpoch, n);
#endif
#endif
}

inline restart(n) {
  REMOVE(inEpoch, n);
  if
  :: HAS(retired, n) && !HAS(retiredOnDisk, n) -> REMOVE(retired, n); REMOVE(informed, n)
#ifdef WITHOUT_STORING_RETIREMENT
  :: HAS(retiredOnDisk, n) -> REMOVE(retired, n); REMOVE(retiredOnDisk, n)
#endif
  :: else
  fi
}

/* Acks that the node has sent can still be counted. */
inline leaveGroup(n) {
  REMOVE(members[group[n]], n);
  REMOVE(retired, n);
  REMOVE(retiredOnDisk, n);
  REMOVE(informed, n);
  /* The state of a group without members would only multiply the states. */
  if
  :: members[group[n]] == 0 -> voters[group[n]] = 0; proposed[group[n]] = 0; acked[group[n]] = 0
  :: else
  fi
}

/* R5.57 to R5.59 */
inline recover(n, clock) {
  restart(n);
  groups++;
  g = group[n];
#ifdef WITHOUT_LATER_START
  started[groups] = clock;
#else
  started[groups] = (clock > started[g] -> clock : started[g] + 1);
#endif
  ancestors[groups] = ancestors[g] | (1 << g);
  leaveGroup(n);
  group[n] = groups;
  committed[n] = committed[n] | entries[n];
  voters[groups] = 1 << n;
  members[groups] = 1 << n
}

inline reset(n) {
  restart(n);
  leaveGroup(n);
  group[n] = EMPTY;
  entries[n] = 0;
  committed[n] = 0
}

#define OWN group[n]
#define IS_ACTIVE HAS(inEpoch & members[OWN], n)

proctype node(byte n) {
  byte choice;
  do
  :: d_step { IS_ACTIVE && commands < COMMANDS -> ADD(proposed[OWN], commands); commands++; acked[OWN] = 0 }
  :: d_step { IS_ACTIVE -> entries[n] = proposed[OWN]; ADD(acked[OWN], n) }
  :: d_step {
       IS_ACTIVE && HAS(acked[OWN], n) && IS_MAJORITY(acked[OWN], OWN) ->
       assert(!HAS(informed, n));
       committed[n] = committed[n] | entries[n]
     }
  :: atomic {
       select (choice : FIRST .. groups);
       d_step { if :: REPLACES(choice, OWN) -> receive(n, choice) :: else fi; choice = 0 }
     }
  :: d_step { HAS(retired, n) -> ADD(retiredOnDisk, n) }
  :: d_step { restart(n) }
  :: atomic {
       /* All nodes start alike, so only one needs to be tried for the first recovery. The clock is right then. */
       OWN != EMPTY && groups < FIRST + RECOVERIES && (groups > FIRST || n == 0) ->
       if :: choice = groups + 1 :: groups > FIRST -> choice = 1 fi;
       d_step { recover(n, choice); RESET; choice = 0 }
     }
  :: d_step { OWN != EMPTY -> reset(n) }
  od
}

init {
  byte view, leading, changesVoters;
  atomic { voters[FIRST] = ALL; members[FIRST] = ALL; run node(0); run node(1); run node(2) };
  do
  :: atomic {
       select (view : 1 .. ALL);
       select (leading : FIRST .. groups);
       select (changesVoters : 0 .. 1);
       d_step { round(); RESET; view = 0; leading = 0; changesVoters = 0 }
     }
  od
}
