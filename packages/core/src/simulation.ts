// Exports for simulators. A simulator runs the same synchronous event loop as a production replica, but
// connects it to models of Corosync and a disk, and inspects its state. Any release may change these exports.

// A replica's event loop, and what is needed to start it

export { Loop, type LoopEngineOptions } from './replica/loop/loop.ts'
export type { LoopListener } from './replica/loop/loop-ports.ts'
export type { LoopStorage } from './replica/loop/loop-storage.ts'
export { machineVersions } from './replica/stored/stored-state.ts'

// Models of Corosync and a disk

export { describeEvent } from './contracts/transport-log.ts'
export {
  type Client,
  Daemon,
  type ModelDriver,
  modelEvents,
} from './in-process/daemon.ts'
export { DiskImage } from './in-process/memory-storage.ts'
export { formRing, type Packet } from './in-process/ring.ts'

// The protocol's inputs, outputs, state and decisions

export type { Input } from './protocol/input.ts'
export type { Log } from './protocol/log.ts'
export { buildRecoveredRecord } from './protocol/new-group.ts'
export type { Notice, Output } from './protocol/output.ts'
export { hasForgotten } from './protocol/round/rollback.ts'
export { findConflict } from './protocol/round/strangers.ts'
export { awaitsVote, classifyHandOver } from './protocol/round/votequorum.ts'
export type { State } from './protocol/state.ts'
export type { SeenAck } from './wire/messages.ts'

// Ballots, log entries, voters and identities

export { type Ballot, compareBallots, describeBallot, noBallot } from './model/ballot.ts'
export type { Chain, EntryBody, Index } from './model/entry.ts'
export {
  allVoters,
  electorates,
  type GroupId,
  isMajority,
  isRecovered,
  replaces,
  sameNodes,
  sameVoters,
  unite,
  type VoterSet,
} from './model/group.ts'
export { type Incarnation, type StoreId, sameMember } from './model/identity.ts'

// Defining and running machines

export { searchCron } from './machine/cron/cron.ts'
export { defineMachine } from './machine/define/define-machine.ts'
export type { Machine } from './machine/define/machine.ts'
export { isMachine, listVersions, lowestVersion } from './machine/define/versions.ts'
export { trapModules } from './machine/determinism/guard.ts'
export { createTemporalNow } from './machine/determinism/temporal-now.ts'
export { protocolVersions } from './model/versions.ts'

// Commands and their outcomes

export { withCaller } from './machine/run/caller.ts'
export { encodeCommand, encodeVariants, type InputVariant } from './machine/run/commands.ts'
export type { MachineFailure } from './machine/run/machine-failure.ts'
export type { CommandOutcome } from './machine/run/responses.ts'
export { type KeyedInput, keyedCommand } from './machine/state/idempotency.ts'
export { commandFailed } from './replica/calls/call-errors.ts'

// Effects and timers

export { decode } from './machine/data/decode.ts'
export { frozenCopy } from './machine/data/frozen-copy.ts'
export type { EffectRules } from './machine/effects/definitions.ts'
export { deriveEffectId } from './machine/effects/effect-id.ts'
export type { Effect, Offer, Settlement } from './machine/effects/effects.ts'
export { listEffects, listTimers } from './machine/history/pending-work.ts'
export { nextAttemptDelayMs, toOfferedEffect } from './replica/effects/worker.ts'

// The replicated state and its history

export { ChunkDecoder } from './machine/data/chunk-decoder.ts'
export { History } from './machine/history/history.ts'
export { HistoryLog } from './machine/history/history-log.ts'
export { MachineView, type ParsedCommand } from './machine/history/machine-view.ts'
export { emptyGroupState } from './machine/state/group-state.ts'
export { upgradeHoldKey } from './machine/state/metadata.ts'
export { ReplicatedState } from './machine/state/replicated-state.ts'

// Helpers for a simulator's own API and options

export { createByName, formatRoughDuration, reasonOf } from '@quorate/util'
export { failOnProblem, unknownName } from './check-options.ts'
