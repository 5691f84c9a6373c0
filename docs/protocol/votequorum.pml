/*
 * A model of the policy `votequorum` (membership.md, R5.21, R5.22, R5.44, R5.45) for Spin. `npm run test:all --
 * protocol-model` visits all its states. It checks that each epoch that commits continues all earlier ones that have
 * committed, and that none of those can still commit.
 *
 * Any nodes can hold a round, as if every ring were quorate. Between any two steps, a node can start to leave, restart,
 * or lose Corosync. All other nodes then receive a fencing report, which only permits more rounds.
 *
 * protocol.pml checks ballots and the choice among the logs of one epoch. So a round is one step here, ballots are
 * consecutive, and a log is the set of the epochs that it continues. All sets are bit masks.
 *
 * Each `WITHOUT_…` removes one rule, and Spin then finds a split brain. To see its schedule:
 *
 *   spin -DWITHOUT_WITNESS -run -bfs votequorum.pml; spin -DWITHOUT_WITNESS -t -p votequorum.pml
 */

/* The number of voters. */
#ifndef N
#define N 2
#endif
/* The number of rounds after the first epoch, at most 7. */
#ifndef ROUNDS
#define ROUNDS 5
#endif
#define ALL ((1 << N) - 1)
#define HAS(set, i) (((set) >> (i)) & 1)
#define WITHIN(a, b) (((a) & ~(b)) == 0)
#define ADD(set, i) set = set | (1 << (i))
#define REMOVE(set, i) set = set & ~(1 << (i))

byte last;                      /* the highest ballot */
byte voters[ROUNDS + 1] = ALL;  /* of each epoch: the voters among its participants */
byte history[ROUNDS + 1] = 1;   /* of each epoch: itself, and the epochs that it continues */
byte unacked[ROUNDS + 1];       /* of each epoch: the voters that have not adopted it */
byte committed = 1;             /* the epochs that all their voters have adopted */

byte epoch[N];                  /* on each node's disk */
byte install[N];                /* the INSTALL that each node may still accept, or 0 */
byte fenced[N];                 /* the reports that each node has */
byte inEpoch = ALL;             /* the nodes that have not left their epoch */
byte sawCommit = ALL;
byte leaving;

/* Each step resets these, so that they do not multiply the states. */
byte i, j, e, reports, witnesses, standbys, writers;
#define RESET i = 0; j = 0; e = 0; reports = 0; witnesses = 0; standbys = 0; writers = 0

inline round() {
  for (i : 0 .. N - 1) { e = (HAS(view, i) && epoch[i] > e -> epoch[i] : e) }
  for (i : 0 .. N - 1) {
    if
    :: HAS(view, i) && epoch[i] == e ->
      reports = reports | fenced[i];
      witnesses = witnesses | (sawCommit & (1 << i))
    :: else -> ADD(standbys, i)
    fi
  }
#ifndef WITHOUT_WITNESS_MUST_VOTE
  witnesses = witnesses & voters[e];
#endif
#ifndef WITHOUT_LEAVING_ENDS_WITNESS
  witnesses = witnesses & ~leaving;
#endif
  /* R5.45, and then R5.44 */
  standbys = (standbys | leaving) & ~voters[e];
#ifdef WITHOUT_WITNESS
  standbys = standbys | (WITHIN(view, standbys | leaving) -> 0 : leaving);
#else
  standbys = standbys | (WITHIN(witnesses, leaving) -> 0 : leaving);
#endif
  if
  /* R5.21 */
  :: WITHIN(voters[e], view) || (witnesses != 0 && WITHIN(voters[e], view | reports)) ->
    last++;
    voters[last] = view & ~standbys;
    assert(voters[last] != 0);
    unacked[last] = voters[last];
    history[last] = history[e] | (1 << last);
    inEpoch = inEpoch & ~view;
    for (i : 0 .. N - 1) { install[i] = (HAS(view, i) -> last : install[i]) }
  :: else
  fi
}

inline adopt(n) {
  e = install[n];
  install[n] = 0;
  epoch[n] = e;
  ADD(inEpoch, n);
  REMOVE(sawCommit, n);
#ifndef WITHOUT_FORGETTING_REPORTS
  fenced[n] = 0;
#endif
  if
  :: unacked[e] == (1 << n) ->
    assert(WITHIN(committed, history[e]));
    ADD(committed, e);
    for (j : 0 .. e - 1) {
      writers = 0;
      for (i : 0 .. N - 1) { writers = writers | (epoch[i] == j -> inEpoch & (1 << i) : 0) }
      assert(!WITHIN(voters[j], writers))
    }
  :: else
  fi;
  REMOVE(unacked[e], n)
}

inline loseCorosync(n) {
  install[n] = 0;
  REMOVE(inEpoch, n);
#ifndef WITHOUT_DOWN_ENDS_WITNESS
  REMOVE(sawCommit, n);
#endif
  for (i : 0 .. N - 1) { fenced[i] = fenced[i] | (i == n -> 0 : 1 << n) }
  RESET
}

active [N] proctype node() {
  do
  :: d_step { install[_pid] != 0 -> adopt(_pid); RESET }
  :: d_step { HAS(inEpoch, _pid) && HAS(committed, epoch[_pid]) -> ADD(sawCommit, _pid) }
  :: ADD(leaving, _pid)
  :: d_step { loseCorosync(_pid) }
  :: d_step { loseCorosync(_pid); REMOVE(sawCommit, _pid); REMOVE(leaving, _pid) } /* a restart */
  od
}

active proctype ring() {
  byte view = 1;
  do
  :: atomic {
       last < ROUNDS ->
       do :: view < ALL -> view++ :: break od;
       skip;
       d_step { round(); RESET; view = 1 }
     }
  od
}
