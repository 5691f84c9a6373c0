// The situations that the census counts. A kind with a count of 0 is a situation that no run has tested.
// Words in capitals, such as INSTALL, are the protocol's message types (see docs/protocol).

/** Situations that runs of the protocol should reach. */
export const replicaEventKinds = [
  // Rounds and epochs
  'epoch adopted',
  'epoch left',
  'round started',
  'round started by a timer',
  'obstacle: no-quorum',
  'obstacle: cut-off',
  'obstacle: bootstrap',
  'obstacle: ambiguous',
  'obstacle: lost-data',
  'data may be lost: waits for the operator',
  'log ambiguous although all voters are present: waits for the operator',
  'all voters blank, but another replica knows the group: waits for the operator',
  'installed with fewer than a majority of intact logs',
  'installed without all voters',
  'blank voter counted as intact',
  'divergent tails of one epoch',
  'divergent tails, one of them certain',
  'tail cut at adoption',
  'late INSTALL: of an earlier view, or below the promise',
  'PROPOSE of another epoch dropped',
  'acks in flight at a PREPARE',
  'daemon death with acks in flight',
  'PROMISE of a reserved ballot, before its epoch is on disk',
  'REFUSE: promised',
  'REFUSE: missed',
  'REFUSE: unlisted',
  'REFUSE: quorum',
  'REFUSE: room',
  'REFUSE: lost',

  // Catching up
  'joined by entries',
  'joined by a snapshot',
  'joined with queued proposals',
  'snapshot beyond the base',
  'catch-up continued in a later view',
  'catch-up through several views',
  'queued proposals overflowed',
  'donor stalled',
  'tail cut while catching up',
  'commands sent again at adoption',
  'reads asked again at adoption',

  // Reads and the direct channel
  'PROBE sent only to ask for the time',
  'read served by an ASK',
  'read waits for an acked entry',
  'ASK repeated to all voters',
  'chunk sent directly',
  'FETCH has overtaken its INSTALL',
  'snapshot has overtaken PROPOSEs',
  'transfer continued through the ring',

  // Clocks and leases
  'wrong clock reported',
  'time: a clock drifts in an idle group',
  'time: the clock of the only writer drifts',
  'time: a clock leaps, and a node is lost',
  'time: a wall clock is wrong, and the voters change',
  'time: a wall clock is wrong, and all nodes restart',
  'time: all disks are slow',
  'time: disks hang',

  // States that differ
  'states made to differ',
  'halt: command rejected',
  'halt: command in flight abandoned',
  'halt: read rejected',
  'halt: replica restarted',
  'halt ended',

  // Disks that go back in time
  'disk rolled back',
  'rolled-back voter named, and not counted',

  // Commands
  'command passed over',
  'command withdrawn',
  'remote command: result',
  'remote command: late copy rejected',
  'completed by the session table of a snapshot',
  'outcome unknown',
  'timer fired inside the machine',

  // Restarts, shutdowns and fencing
  'restarted from a disk',
  'restarted with acks of unknown fate',
  'restarted from a snapshot',
  'own snapshot stored',
  'process stopped cleanly',
  'process stopped without a hand-over',
  'node fenced',
  'node fenced, whose process lives on',
  'installed without fenced voters',

  // Limits and tuning
  'replica tuned',
  'replica tuned in a round',
  'replica tuned while it joins',
  'replica tuned while it sends a snapshot',
  'replica tuned with commands open',
  'replica tuned with writes in flight',
  'epoch left until the disk has caught up',

  // Upgrades
  'build replaced',
  'build downgraded',
  'upgrade held although every node has the newest build',
  'build too old for its storage',
  'trial of a migration failed',
  'version raised by an entry',
  'node left out: cannot run the agreed versions',
  'obstacle: version',

  // Misconfigured nodes
  'stranger started, configuration mistake: other-voters',
  'stranger started, configuration mistake: own-group',
  'stranger started, configuration mistake: other-group',
  'stranger started, configuration mistake: none',
  'stranger takes part',
  'REFUSE: stranger',
  'obstacle: groups',
  'state archived',

  // Recoveries
  'operator recovers a blocked group',
  'operator recovers in haste',
  'recovery rejected: the replica is blank',
  'recovery interrupted before its write',
  'recovery gives up committed entries',
  'recovery of a retired replica',
  'recovery in a joint epoch',
  'recovery ranks before an earlier one',
  'recovered group started',
  'obstacle: replaced',
  'operator resets a replica',
  'operator returns the votes after a recovery',

  // Voter changes
  'change of the voters requested',
  'change of the voters withdrawn',
  'joint epoch installed',
  'joint epoch replaces all voters',
  'joint epoch installed again',
  'joint epoch ended',
  'divergent tails of a joint epoch',
  'rejoined after a missed change of the voters',
  'process restarted, because it lists none of the voters',
  'during a change: process crashed',
  'during a change: power lost',
  'during a change: daemon died',
  'during a change: network divided',
  'during a change: disk lost',
  'during a change: store lost, on disk or in memory',

  // Responses to clients
  'write confirmed',
  'read confirmed',
] as const

/** The last two kinds are not listed above, because they occur only in simulations of a user's machine. */
export type ReplicaEventKind =
  (typeof replicaEventKinds)[number] | 'command rejected' | 'rejected for its version'
