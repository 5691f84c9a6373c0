// Checks the options of openReplica and the argument of replica.admin.force, and fills in their defaults.

import { inspect } from 'node:util'
import {
  checkChoice,
  failOnProblem,
  namesOf,
  nodeidsProblem,
  nodeListProblem,
  unknownName,
} from '../../check-options.ts'
import { badOption } from '../../errors.ts'
import type { Machine } from '../../machine/define/machine.ts'
import { defaultHistoryLimits, type HistoryLimits, HistoryLog } from '../../machine/history/history.ts'
import { guardByDefault } from '../../machine/state/replicated-state.ts'
import { checkGroupName, type QuorumPolicy, type VoterSet } from '../../model/group.ts'
import type { Role } from '../../model/identity.ts'
import type { ReplicaBounds, ReplicaLimits, ReplicaTimeouts } from '../../model/limits-and-timeouts.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Storage } from '../../ports/storage.ts'
import type { Transport } from '../../ports/transport.ts'
import type { Force } from '../../protocol/input.ts'
import { checkSignalOption } from '../calls/call-options.ts'
import type { Overload } from '../calls/submissions.ts'
import { type Changes, changeBounds, completeNumbers } from './change-bounds.ts'
import { systemClock } from './clock.ts'

/** Options of {@link openReplica}. */
export interface ReplicaOptions<M extends Machine = Machine> {
  /** The result of `defineMachine`. All replicas of a group run the same machine. */
  readonly machine: M
  /**
   * Name of the group: 1 to 127 bytes of UTF-8 without NUL. Replicas with the same name that reach each other
   * form a group.
   */
  readonly group: string
  /** How replicas reach each other: `cpgTransport()` on Corosync, or a node of a `MemoryNetwork`. */
  readonly transport: Transport
  /**
   * Ids of the nodes that vote in a new group, including those that are not running. Give every node the same
   * list. Default: the nodes in the cluster's configuration, if the transport knows them.
   *
   * A group that exists keeps its own voters, which `replica.admin.changeVoters` changes. A replica warns
   * (`voters-differ`) if its list differs. Keep the list up to date: a replica that has lost its data relies
   * on it (R5.41).
   */
  readonly voters?: readonly number[] | undefined
  /**
   * A new group lets only this many of `voters` vote: those with the lowest ids. The others are standbys, but
   * must run, too, before the group can start. `voters-differ` then warns only of voters that the list lacks.
   * The policy `'votequorum'` ignores this limit. Default: no limit.
   */
  readonly votersMax?: number | undefined
  /**
   * `'voter'` (the default) votes while its node is among the voters, and is a standby otherwise. `'learner'`
   * never votes, so a node can run any number of learners.
   */
  readonly role?: Exclude<Role, 'standby'> | undefined
  /**
   * The storage on disk for all data of the replica, such as the result of `openStorage()` of
   * `@quorate/storage`. The replica closes it. Default: RAM only.
   */
  readonly storage?: Storage | undefined
  /** Default: the system's clock. Tests can pass their own. */
  readonly clock?: Clock | undefined
  /**
   * How a quorum is determined. Default: `'majority'` of the voters. `'votequorum'` follows Corosync's quorum
   * service, and needs storage and fencing.
   */
  readonly policy?: QuorumPolicy | undefined
  /**
   * Behaviour of `submit` when `limits.openCommandsMax` or `limits.openBytesMax` is reached: `'wait'` (the
   * default), or `'reject'` with the error `Overloaded`.
   */
  readonly overload?: Overload | undefined
  /** Limits that differ from `defaultReplicaLimits`. */
  readonly limits?: Changes<ReplicaLimits> | undefined
  /** Timeouts that differ from `defaultReplicaTimeouts`, in milliseconds. */
  readonly timeouts?: Changes<ReplicaTimeouts> | undefined
  /**
   * Limits of `replica.history`, which keeps the last applied entries and the state after each. `{}` means
   * `defaultHistoryLimits`. Default: no history.
   */
  readonly history?: Changes<HistoryLimits> | undefined
  /**
   * Whether clocks, randomness and I/O throw an error inside the machine. The group uses the setting of the
   * replica that started its current epoch. Default: `true`, unless NODE_ENV is `production`.
   */
  readonly guard?: boolean | undefined
  /**
   * Opens the replica although a replay of its stored log gives another state than before the restart. This
   * can change confirmed results, so use it only if the old reducers are lost. The value is the index that
   * the error `MachineChanged` names. It does not accept any later change.
   */
  readonly acceptHistory?: number | undefined
  /** Cancels the opening. It has no effect once the replica is open. */
  readonly signal?: AbortSignal | undefined
}

export interface CompleteOptions extends ReplicaBounds {
  readonly machine: Machine
  readonly group: string
  readonly transport: Transport
  /** The configured voters. The group's own voters may differ. */
  readonly voters: VoterSet
  readonly votersMax: number | undefined
  readonly role: ReplicaOptions['role']
  readonly storage: Storage | null
  readonly clock: Clock
  readonly overload: Overload
  readonly history: HistoryLog | null
  readonly guard: boolean
  readonly acceptHistory: number | undefined
  readonly signal: AbortSignal | undefined
}

const optionNames = namesOf<ReplicaOptions>({
  machine: true,
  group: true,
  transport: true,
  voters: true,
  votersMax: true,
  role: true,
  storage: true,
  clock: true,
  policy: true,
  overload: true,
  limits: true,
  timeouts: true,
  history: true,
  guard: true,
  acceptHistory: true,
  signal: true,
})

/** Fills in the defaults of options that `checkOptions` has accepted. */
export async function completeOptions(options: ReplicaOptions): Promise<CompleteOptions> {
  const { machine, transport, role, overload = 'wait', guard = guardByDefault(), signal } = options
  const { voters: named = await votersOfNodeList(transport) } = options
  const voters = voterSet(named, options)
  return {
    machine,
    transport,
    role,
    overload,
    guard,
    signal,
    voters,
    votersMax: options.votersMax,
    acceptHistory: options.acceptHistory,
    ...changeBounds(options, machine, voters.nodeids),
    group: checkGroupName(options.group),
    storage: options.storage ?? null,
    history: historyOf(options),
    clock: options.clock ?? systemClock,
  }
}

function historyOf({ history, machine }: ReplicaOptions): HistoryLog | null {
  if (history === undefined) return null
  return new HistoryLog(completeNumbers('history', defaultHistoryLimits, history), 'parts' in machine)
}

export function fail(message: string): never {
  badOption(`openReplica: ${message}`)
}

export function checkOptions(options: ReplicaOptions): void {
  if (typeof options !== 'object' || options === null) {
    fail(`pass an object with at least machine, group and transport (got ${inspect(options)})`)
  }
  checkSignalOption(options)
  failOnProblem('openReplica: ', unknownName(Object.keys(options), optionNames, 'option '))
  checkPorts(options)
  const { role = 'voter', policy = 'majority', overload = 'wait', guard = true } = options
  checkChoice('openReplica: role', role, ['voter', 'learner'])
  checkChoice('openReplica: policy', policy, ['majority', 'votequorum'])
  checkChoice('openReplica: overload', overload, ['wait', 'reject'])
  checkChoice('openReplica: guard', guard, [true, false])
  for (const name of ['votersMax', 'acceptHistory'] as const) {
    const { [name]: value = 1 } = options
    if (!Number.isSafeInteger(value) || value < 1) {
      fail(`${name} must be a whole number of at least 1 (got ${inspect(value)})`)
    }
  }
}

function voterSet(voters: readonly number[], { policy = 'majority', storage }: ReplicaOptions): VoterSet {
  const problem = nodeListProblem(voters)
  if (problem !== null) fail(`voters ${problem}; give every node the same list`)
  if (policy === 'votequorum' && (storage ?? null) === null) {
    fail("policy 'votequorum' needs storage. Otherwise, a node loses its log when it is fenced")
  }
  return { nodeids: [...voters].sort((a, b) => a - b), policy }
}

/** Returns the nodes of the cluster's configuration, for a replica that is opened without `voters`. */
async function votersOfNodeList(transport: Transport): Promise<readonly number[]> {
  const nodeids = await transport.configuredNodes?.()
  if (nodeids !== undefined && nodeids.length > 0) return nodeids
  const why =
    nodeids === undefined
      ? 'this transport does not know the nodes of the cluster'
      : 'the cluster has no node list (nodelist { node { … } } in corosync.conf)'
  fail(`voters is missing, and ${why}. Give the ids of the nodes that vote, the same on every node`)
}

/** An option that must be an object with certain methods. */
interface Port {
  readonly methods: readonly string[]
  /** Advice that ends the error message. */
  readonly give: string
  readonly optional?: true
}

const ports = {
  machine: { methods: ['open'], give: 'give what defineMachine returned' },
  transport: {
    methods: ['join', 'nodeid'],
    give: 'give a Transport, such as cpgTransport() or new MemoryNetwork({ nodes: [1] }).node(1)',
  },
  storage: {
    methods: ['load', 'write', 'close'],
    give: 'give an implementation of Storage, such as new MemoryDisk().open(), or leave it out',
    optional: true,
  },
  clock: {
    methods: ['monotonicMs', 'wallMs', 'setTimer'],
    give: 'give a Clock, or leave it out for the clock of the system',
    optional: true,
  },
} satisfies { readonly [Name in keyof ReplicaOptions]?: Port }

/** Checks the options that must be objects with methods, for callers without TypeScript. */
function checkPorts(options: ReplicaOptions): void {
  for (const [name, { methods, give, optional }] of Object.entries<Port>(ports)) {
    const given = options[name as keyof typeof ports] as Record<string, unknown> | null | undefined
    if (given == null && optional) continue
    if (given == null) fail(`${name} is missing: ${give}`)
    const missing = methods.find((method) => typeof given[method] !== 'function')
    if (missing !== undefined) fail(`${name} has no method ${missing}(): ${give}`)
  }
}

/**
 * An operator's order to a group that cannot recover automatically. See `replica.admin.force`. The empty
 * order `{}` says that no voter is missing.
 */
export interface ForceOrder {
  /** Voters that are lost, or may be lost. The group does not wait for them. */
  readonly missing?: readonly number[] | undefined
  /**
   * Node whose log the group continues. The node must be in the view. Default: Quorate chooses the log. If it
   * is unclear which log has all committed entries, Quorate takes the longest log of the latest epoch.
   */
  readonly logOf?: number | undefined
  /**
   * Nodes that vote from now on. The quorum policy stays. Default: the current voters, or the new ones of a
   * change.
   */
  readonly voters?: readonly number[] | undefined
}

const orderNames = namesOf<ForceOrder>({ missing: true, logOf: true, voters: true })

export function completeForce(order: ForceOrder, { policy }: VoterSet): Force {
  if (typeof order !== 'object' || order === null) {
    badOption(`replica.admin.force needs an order, such as { missing: [3] } or {} (got ${inspect(order)})`)
  }
  failOnProblem('replica.admin.force: ', unknownName(Object.keys(order), orderNames, 'option '))
  const { missing = [], logOf, voters } = order
  failOnProblem('replica.admin.force: missing ', nodeidsProblem(missing))
  if (logOf !== undefined) failOnProblem('replica.admin.force: logOf ', nodeidsProblem([logOf]))
  if (voters === undefined) return { missing, logOf: logOf ?? null, voters: null }
  failOnProblem('replica.admin.force: voters ', nodeListProblem(voters))
  return { missing, logOf: logOf ?? null, voters: { nodeids: [...voters].sort((a, b) => a - b), policy } }
}
