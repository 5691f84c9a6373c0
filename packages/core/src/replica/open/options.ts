// The options of `openReplica`. `checkOptions` rejects those that are malformed, and `completeOptions` then
// fills in the defaults and validates whatever depends on them.

import { inspect } from 'node:util'
import { checkChoice, failOnProblem, namesOf, nodeListProblem, unknownName } from '../../check-options.ts'
import { badOption } from '../../errors.ts'
import type { Machine } from '../../machine/define/machine.ts'
import { defaultHistoryLimits, type HistoryLimits, HistoryLog } from '../../machine/history/history-log.ts'
import { checkGroupName, type QuorumPolicy, type VoterSet } from '../../model/group.ts'
import type { Role } from '../../model/identity.ts'
import type { ReplicaBounds, ReplicaLimits, ReplicaTimeouts } from '../../model/limits-and-timeouts.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Storage } from '../../ports/storage.ts'
import type { Transport } from '../../ports/transport.ts'
import { checkSignalOption } from '../calls/call-options.ts'
import type { Overload } from '../calls/submissions.ts'
import { type Changes, changeBounds, mergeNumbers } from './change-bounds.ts'
import { systemClock } from './clock.ts'
import { isDeveloping, isProduction } from './environment.ts'

/** Options of {@link openReplica}. */
export interface ReplicaOptions<M extends Machine = Machine> {
  /** The result of `defineMachine`. All replicas of a group run the same machine. */
  readonly machine: M

  /**
   * The group's name: 1 to 127 bytes of UTF-8 without NUL. Replicas that use the same name and can reach each
   * other form a group.
   */
  readonly group: string

  /** How replicas reach each other: `cpgTransport()` on Corosync, or a node of a `MemoryNetwork`. */
  readonly transport: Transport

  /**
   * Ids of the nodes that vote in a new group, including those that are not running. Use the same list on
   * every node. Default: the nodes in the cluster's configuration, if the transport knows them.
   *
   * An existing group keeps its own voters, which you change with `replica.admin.changeVoters`, and a replica
   * whose list differs emits the warning `voters-differ`. Keep the list up to date anyway, because a replica
   * that has lost its data relies on it (R5.41).
   */
  readonly voters?: readonly number[] | undefined

  /**
   * Maximum number of voters in a new group, which picks the nodes in `voters` with the lowest ids. The
   * remaining nodes become standbys, but they too must be running before the group can start. With this
   * option, `voters-differ` warns only about voters that are missing from the list. The `'votequorum'` policy
   * ignores the limit. Default: no limit.
   */
  readonly votersMax?: number | undefined

  /**
   * A `'voter'` (the default) votes while its node is among the voters, and is a standby otherwise. A
   * `'learner'` never votes, so a node can run any number of them.
   */
  readonly role?: Exclude<Role, 'standby'> | undefined

  /**
   * Where the replica persists its data, such as the result of `openStorage()` from `@quorate/storage`. The
   * replica takes ownership of it and closes it. A voter on Corosync needs this option or `inMemory`. Any other
   * replica keeps its data only in memory by default.
   */
  readonly storage?: Storage | undefined

  /**
   * Lets a voter on Corosync run without `storage`. Confirmed commands can then be lost if a majority of the
   * voters stops at the same time. It has no effect with `storage`. Default: `false`.
   */
  readonly inMemory?: boolean | undefined

  /** Default: the system clock. Tests can pass their own. */
  readonly clock?: Clock | undefined

  /**
   * How a quorum is determined. The default is a `'majority'` of the voters. `'votequorum'` follows
   * Corosync's quorum service, and requires storage and fencing.
   */
  readonly policy?: QuorumPolicy | undefined

  /**
   * The behavior of `submit` when `limits.openCommandsMax` or `limits.openBytesMax` is reached: `'wait'` (the
   * default), or `'reject'` with the error `Overloaded`.
   */
  readonly overload?: Overload | undefined

  /** Overrides for `defaultReplicaLimits`. */
  readonly limits?: Changes<ReplicaLimits> | undefined

  /** Overrides for `defaultReplicaTimeouts`, in milliseconds. */
  readonly timeouts?: Changes<ReplicaTimeouts> | undefined

  /**
   * Enables `replica.history`, which keeps recent entries and the state after each, and sets its limits. Pass
   * `{}` for `defaultHistoryLimits`. Default: no history.
   */
  readonly history?: Changes<HistoryLimits> | undefined

  /**
   * Whether using clocks, randomness or I/O inside the machine throws an error. The group uses the setting of
   * the replica that started its current epoch. Use it only for development. Default: `true` if NODE_ENV is
   * `development` or `test`, and outside production on a `MemoryNetwork` without `storage`.
   */
  readonly guard?: boolean | undefined

  /**
   * Opens the replica even though replaying its stored log produces a different state than it had before the
   * restart. This can change confirmed results, so use it only if the old reducers are lost. Pass the index
   * from the `MachineChanged` error, so that any later change is still rejected.
   */
  readonly acceptHistory?: number | undefined

  /** Cancels `openReplica`. It has no effect once the replica is open. */
  readonly signal?: AbortSignal | undefined
}

/** The validated options, with all defaults filled in. */
export interface CompleteOptions extends ReplicaBounds {
  readonly machine: Machine
  readonly group: string
  readonly transport: Transport

  /** The configured voters. The group's actual voters may differ. */
  readonly voters: VoterSet

  readonly votersMax: number | undefined
  readonly role: ReplicaOptions['role']
  readonly storage: Storage | null
  readonly clock: Clock
  readonly overload: Overload
  readonly history: HistoryLog | null
  readonly guard: boolean

  /** Whether the errors of calls get their caller's stack, which slows every call down. */
  readonly tracesCallers: boolean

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
  inMemory: true,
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

/** Describes an option that must be an object with certain methods. */
interface ExpectedInterface {
  readonly methods: readonly string[]
  readonly hint: string
  readonly isOptional?: true
}

const expectedInterfaces = {
  machine: { methods: ['open'], hint: 'give what defineMachine returned' },
  transport: {
    methods: ['join', 'nodeid'],
    hint: 'give a Transport, such as cpgTransport() or new MemoryNetwork({ nodes: [1] }).node(1)',
  },
  storage: {
    methods: ['load', 'write', 'close'],
    hint: 'give an implementation of Storage, such as new MemoryDisk().open(), or leave it out',
    isOptional: true,
  },
  clock: {
    methods: ['monotonicMs', 'wallMs', 'setTimer'],
    hint: 'give a Clock, or leave it out to use the system clock',
    isOptional: true,
  },
} satisfies { readonly [Name in keyof ReplicaOptions]?: ExpectedInterface }

export function checkOptions(options: ReplicaOptions): void {
  if (typeof options !== 'object' || options === null) {
    badOpenOption(`pass an object with at least machine, group and transport (got ${inspect(options)})`)
  }

  checkSignalOption(options)
  failOnProblem('openReplica: ', unknownName(Object.keys(options), optionNames, 'option '))
  checkInterfaces(options)

  const { role = 'voter', policy = 'majority', overload = 'wait', guard = true } = options
  checkChoice('openReplica: role', role, ['voter', 'learner'])
  checkChoice('openReplica: policy', policy, ['majority', 'votequorum'])
  checkChoice('openReplica: overload', overload, ['wait', 'reject'])
  checkChoice('openReplica: guard', guard, [true, false])

  checkPositiveInteger('votersMax', options.votersMax)
  checkPositiveInteger('acceptHistory', options.acceptHistory)

  checkStorageChoice(options, {
    prefix: 'openReplica: ',
    storage: 'storage: await openStorage({ path }), from @quorate/storage',
    inMemory: 'inMemory: true',
  })
}

/** The options that decide where a replica keeps its data. */
interface StorageChoice extends Pick<ReplicaOptions, 'transport' | 'role' | 'inMemory'> {
  /** A storage backend, or the path of a data directory. */
  readonly storage?: Storage | string | undefined
}

/** The words with which an error names the options of its caller. */
export interface StorageWording {
  readonly prefix: string
  readonly storage: string
  readonly inMemory: string
}

/**
 * Checks that a voter on a cluster has storage, unless it has chosen memory. A forgotten option or an empty
 * variable would otherwise go unnoticed until a restart loses the data.
 */
export function checkStorageChoice(choice: StorageChoice, wording: StorageWording): void {
  const { transport, role = 'voter', storage, inMemory = false } = choice
  checkChoice(`${wording.prefix}inMemory`, inMemory, [true, false])

  const needsStorage = transport.reach === 'cluster' && role === 'voter' && !inMemory
  if (!needsStorage || storage) return

  badOption(
    `${wording.prefix}storage is missing, so this voter would lose its data at every restart. ` +
      `Pass ${wording.storage}. To accept that loss, pass ${wording.inMemory}`,
  )
}

/** Catches the mistakes that TypeScript would, for callers who do not use it. */
function checkInterfaces(options: ReplicaOptions): void {
  for (const [name, { methods, hint, isOptional }] of Object.entries<ExpectedInterface>(expectedInterfaces)) {
    const value: Record<string, unknown> | null | undefined = Reflect.get(options, name)
    if (value === undefined || value === null) {
      if (isOptional) continue
      badOpenOption(`${name} is missing: ${hint}`)
    }

    const missingMethod = methods.find((method) => typeof value[method] !== 'function')
    if (missingMethod !== undefined) badOpenOption(`${name} has no method ${missingMethod}(): ${hint}`)
  }
}

function checkPositiveInteger(name: string, value: number | undefined): void {
  if (value === undefined) return

  if (!Number.isSafeInteger(value) || value < 1) {
    badOpenOption(`${name} must be a whole number of at least 1 (got ${inspect(value)})`)
  }
}

/** Fills in the defaults for options that `checkOptions` has accepted. */
export async function completeOptions(options: ReplicaOptions): Promise<CompleteOptions> {
  const { machine, transport, role, overload = 'wait', signal } = options

  const nodeids = options.voters === undefined ? await readConfiguredNodes(transport) : options.voters
  const voters = createVoterSet(nodeids, options)
  const { limits, timeouts } = changeBounds(options, machine, voters.nodeids)

  return {
    machine,
    transport,
    role,
    overload,
    guard: options.guard ?? isDeveloping(transport, options.storage),
    tracesCallers: options.guard ?? !isProduction(),
    signal,
    voters,
    votersMax: options.votersMax,
    acceptHistory: options.acceptHistory,
    limits,
    timeouts,
    group: checkGroupName(options.group),
    storage: options.storage ?? null,
    history: createHistory(options),
    clock: options.clock ?? systemClock,
  }
}

/** Returns the nodes in the cluster's configuration, which are the default for `voters`. */
async function readConfiguredNodes(transport: Transport): Promise<readonly number[]> {
  const nodeids = await transport.configuredNodes?.()
  if (nodeids !== undefined && nodeids.length > 0) return nodeids

  const reason =
    nodeids === undefined
      ? 'this transport does not know the nodes of the cluster'
      : 'the cluster has no node list (nodelist { node { … } } in corosync.conf)'
  badOpenOption(
    `voters is missing, and ${reason}. Give the ids of the nodes that vote, the same on every node`,
  )
}

function createVoterSet(nodeids: readonly number[], options: ReplicaOptions): VoterSet {
  const problem = nodeListProblem(nodeids)
  if (problem !== null) badOpenOption(`voters ${problem}; give every node the same list`)

  const { policy = 'majority', storage = null } = options
  if (policy === 'votequorum' && storage === null) {
    badOpenOption("policy 'votequorum' needs storage. Otherwise, a node loses its log when it is fenced")
  }

  return { nodeids: nodeids.toSorted((a, b) => a - b), policy }
}

function createHistory({ history, machine }: ReplicaOptions): HistoryLog | null {
  if (history === undefined) return null

  const limits = mergeNumbers('history', defaultHistoryLimits, history)
  const isCombined = 'parts' in machine
  return new HistoryLog(limits, isCombined)
}

/** Throws `BadOption` on behalf of `openReplica`. */
export function badOpenOption(message: string): never {
  badOption(`openReplica: ${message}`)
}
