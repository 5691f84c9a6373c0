// Opens a replica: checks the options, loads the storage and replays its log, acquires the node's vote, joins
// the group, and starts the runtime. If any step fails or is aborted, everything opened so far is closed.

import { QuorateError } from '../../errors.ts'
import type { Machine } from '../../machine/define/machine.ts'
import { MachineView } from '../../machine/history/machine-view.ts'
import type { Storage } from '../../ports/storage.ts'
import type { DirectEvent, FailureDetection, TransportEvent } from '../../ports/transport.ts'
import { isFirstRecord } from '../../protocol/new-group.ts'
import { onAbort } from '../calls/call-options.ts'
import { type LoopStorage, withOwner } from '../loop/loop-storage.ts'
import { Replica } from '../replica.ts'
import { policyAdvice } from '../reports/describe.ts'
import { ReplicaRuntime, type RuntimeOptions } from '../runtime.ts'
import { replayStored } from '../stored/offline-tools.ts'
import { checkOwner, logAfterSnapshot } from '../stored/stored-state.ts'
import { claimStorage } from './claim-storage.ts'
import {
  badOpenOption,
  type CompleteOptions,
  checkOptions,
  completeOptions,
  type ReplicaOptions,
} from './options.ts'
import { acquireVote, openingAborted } from './vote-lock.ts'

type JoinOptions = Omit<RuntimeOptions, 'channel' | 'failureDetection'>

/**
 * Opens a replica: loads its storage, joins the group and starts to take part.
 *
 * The promise resolves once this process has joined. To know that the group can commit, await `ready()`.
 *
 * ```ts
 * const network = new MemoryNetwork({ nodes: [1] })
 * const replica = await openReplica({
 *   machine: counter, group: 'counter', transport: network.node(1), voters: [1],
 * })
 * const value = await replica.submit.add(5)
 * ```
 *
 * Each node has one vote in a group. If another replica on this node holds it, `openReplica` emits a warning
 * and waits until that replica has stopped.
 *
 * @throws {QuorateError} with one of these codes:
 * - `BadOption` if an option is invalid, or the storage belongs to another group, node or machine
 * - `Aborted` if the signal fired
 * - `VersionTooNew`, `VersionTooOld`, `UnknownFormat` or `UnknownReducer` if this build cannot use the stored data
 * - `MachineChanged` if the machine was changed without a new version
 * - `MachineFailed` if the machine has a bug
 * @throws {Error} if the storage or the cluster's configuration cannot be read, or the group cannot be joined
 */
export async function openReplica<M extends Machine>(options: ReplicaOptions<M>): Promise<Replica<M>> {
  // This must stay outside the `try`, or we would close a `Storage` that another replica is using.
  claimStorage(options?.storage, 'openReplica')

  try {
    checkOptions(options)

    const { signal } = options
    const when = 'while asking the transport for the nodes of the cluster'
    const completed = await unlessAborted(signal, when, completeOptions(options))
    const nodeid = await unlessAborted(signal, when, completed.transport.nodeid())

    const { storage } = completed
    const loopStorage = storage === null ? null : await loadStorage(storage, completed, nodeid)
    checkStoredPolicy(completed, loopStorage)
    checkStoredRole(completed, loopStorage)

    const vote = await acquireVote(completed, nodeid)
    return await joinGroup({ ...completed, loopStorage, vote }, nodeid)
  } catch (error) {
    // Callers without TypeScript may pass no options, or something that is not a `Storage`.
    await options?.storage?.close?.()
    throw error
  }
}

async function loadStorage(storage: Storage, options: CompleteOptions, nodeid: number): Promise<LoopStorage> {
  const { group, machine, signal } = options
  const owner = { group, nodeid, machine: machine.name }

  const stored = await storage.load()
  if (stored === null) return withOwner(storage, null, owner)
  checkOwner(stored, owner)

  const replaying = replayStored(stored, options)
  const loaded = await unlessAborted(signal, 'while the stored log was applied', replaying)
  if (loaded.replayed.changedAt === null) return withOwner(storage, loaded, owner)

  // The operator has accepted a changed history. Drop the entries that the snapshot covers, because a joiner
  // that replayed them would arrive at yet another state.
  return withOwner(storage, { ...loaded, ...logAfterSnapshot(stored) }, owner)
}

/** Checks that the configured quorum policy is the one that the stored group uses (R3.4). */
function checkStoredPolicy({ voters }: CompleteOptions, storage: LoopStorage | null): void {
  const record = storage?.stored?.record
  if (!record?.group || record.voters.policy === voters.policy) return

  badOpenOption(
    `the stored group has the policy ${record.voters.policy}, ` +
      `but this replica would use the policy ${voters.policy}. ` +
      `Give the policy of the stored group. ${policyAdvice}`,
  )
}

/**
 * Checks that the first replica of a recovered or restored group votes. As a learner, it could never start
 * that group, but would still retire the old one (R5.58).
 */
function checkStoredRole({ role }: CompleteOptions, storage: LoopStorage | null): void {
  const record = storage?.stored?.record
  if (role !== 'learner' || record === undefined || !isFirstRecord(record)) return

  badOpenOption(
    "this storage was recovered or restored, so its replica is the group's first voter. " +
      "Open it without role: 'learner'",
  )
}

/** Joins the group and starts the runtime. If that fails, releases the vote. */
async function joinGroup<M extends Machine>(options: JoinOptions, nodeid: number): Promise<Replica<M>> {
  const { transport, group, machine, signal } = options
  let failureDetection: FailureDetection | undefined
  let runtime: ReplicaRuntime | undefined

  await using opened = new AsyncDisposableStack()
  opened.defer(() => options.vote.release())
  opened.defer(() => failureDetection?.close())

  const tracking = transport.trackFailureDetection?.(() => runtime?.reporter.update())
  if (tracking) {
    failureDetection = await openUnlessAborted(signal, "while reading the transport's timeouts", tracking)
  }

  // The transport delivers its first event only after `join` resolves, by which time the runtime exists.
  const listener = (event: TransportEvent | DirectEvent): void => runtime?.receive(event)

  // The same listener receives the events of both the ring and the direct channel.
  const joining = transport.join(group, listener, listener)
  const channel = await openUnlessAborted(signal, 'while joining the group', joining)
  opened.defer(() => channel.close())

  const { self } = channel
  if (self.nodeid !== nodeid) {
    throw new Error(
      `This node's id changed from ${nodeid} to ${self.nodeid} during the join. Open the replica again`,
    )
  }

  runtime = new ReplicaRuntime({ ...options, channel, failureDetection })
  runtime.start(self)
  if (runtime.ended !== null) throw withCodeOfCause(runtime.ended)

  // From here on, the runtime releases all three.
  opened.move()
  return new Replica<M>(runtime, new MachineView(machine))
}

/** Replaces the generic code of a stopped replica's error with that of its cause, if the cause has one. */
function withCodeOfCause(error: QuorateError): QuorateError {
  const { message, cause } = error
  return cause instanceof QuorateError ? new QuorateError(cause.code, message, { cause }) : error
}

/**
 * Returns the result of `work`, but rejects as soon as the signal fires, because a daemon may hang forever.
 *
 * @param when describes the current step for the error message
 */
function unlessAborted<T>(signal: AbortSignal | undefined, when: string, work: Promise<T>): Promise<T> {
  if (signal === undefined) return work

  let stopListening = (): void => {}
  const aborted = new Promise<never>((_resolve, reject) => {
    const abort = (): void => reject(openingAborted(when, signal.reason))
    if (signal.aborted) {
      abort()
    } else {
      stopListening = onAbort(signal, abort)
    }
  })

  return Promise.race([work, aborted]).finally(stopListening)
}

/** Like `unlessAborted`, but also closes a resource that finishes opening after the abort. */
async function openUnlessAborted<T extends { close(): Promise<void> }>(
  signal: AbortSignal | undefined,
  when: string,
  opening: Promise<T>,
): Promise<T> {
  try {
    return await unlessAborted(signal, when, opening)
  } catch (error) {
    // By the time this could fail, there is no caller left to tell.
    opening.then((resource) => resource.close()).catch(() => {})
    throw error
  }
}
