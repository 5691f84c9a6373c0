// Opens a replica: checks the options, loads the storage, applies the committed entries, takes the node's
// vote, joins the group, and starts the runtime.

import { QuorateError } from '../../errors.ts'
import type { Machine } from '../../machine/define/machine.ts'
import { MachineView } from '../../machine/history/machine-view.ts'
import type { Storage } from '../../ports/storage.ts'
import type { Channel, DirectEvent, FailureDetection, TransportEvent } from '../../ports/transport.ts'
import { onAbort } from '../calls/call-options.ts'
import type { LoopStorage } from '../loop/loop-storage.ts'
import { Replica } from '../replica.ts'
import { policyAdvice } from '../reports/describe.ts'
import { ReplicaRuntime, type RuntimeOptions } from '../runtime.ts'
import { replayStored } from '../stored/offline-tools.ts'
import { checkOwner, logAfterSnapshot, withOwner } from '../stored/stored-state.ts'
import { type CompleteOptions, checkOptions, completeOptions, fail, type ReplicaOptions } from './options.ts'
import { openingAborted, takeVote } from './vote-lock.ts'

/**
 * Opens a replica: loads its storage, joins the group and starts to take part.
 *
 * The promise is fulfilled once this process has joined. Wait for `ready()` to know that the group can
 * commit.
 *
 * ```ts
 * const network = new MemoryNetwork({ nodes: [1] })
 * const replica = await openReplica({
 *   machine: counter, group: 'counter', transport: network.node(1), voters: [1],
 * })
 * const value = await replica.submit.add(5)
 * ```
 *
 * Each node has one vote in a group. If another replica on this node holds the vote, `openReplica` warns, and
 * waits until that replica has stopped.
 *
 * @throws {QuorateError} `BadOption`: an option is not valid, or the storage belongs to another group, node
 * or machine; `Aborted`: the signal fired; `VersionTooNew`, `VersionTooOld`, `UnknownReducer`: this build
 * cannot use the stored data; `MachineChanged`: the machine was changed without a new version;
 * `MachineFailed`: the machine has a bug
 * @throws {Error} the storage cannot be read, the group cannot be joined, or the cluster's configuration
 * cannot be read
 */
export async function openReplica<M extends Machine>(options: ReplicaOptions<M>): Promise<Replica<M>> {
  // This call stands before `try`, because `catch` must not close a `Storage` that another replica uses.
  takeStorage(options?.storage)
  try {
    checkOptions(options)
    const { signal } = options
    const asked = 'while the transport was asked for the nodes of the cluster'
    const complete = await unlessAborted(signal, asked, completeOptions(options))
    const { storage, transport } = complete
    const nodeid = await unlessAborted(signal, asked, transport.nodeid())
    const opened = storage && (await openStorage(storage, complete, nodeid))
    checkPolicy(complete, opened)
    const ready = { ...complete, loopStorage: opened }
    return await join({ ...ready, vote: await takeVote(ready, nodeid) }, nodeid)
  } catch (error) {
    // Callers without TypeScript may pass no options, or something that is not a `Storage`.
    await options?.storage?.close?.()
    throw error
  }
}

/** `Storage` objects that were given to a replica. The replica closes them, so they cannot be used again. */
const takenStorages = new WeakSet<object>()

function takeStorage(storage: Storage | undefined): void {
  if (typeof storage !== 'object' || storage === null) return
  if (takenStorages.has(storage)) {
    fail(
      'this storage was already given to a replica, which uses it or has closed it. Open a new storage for each call of openReplica',
    )
  }
  takenStorages.add(storage)
}

async function openStorage(storage: Storage, options: CompleteOptions, nodeid: number): Promise<LoopStorage> {
  const { group, machine, signal } = options
  const owner = { group, nodeid, machine: machine.name }
  const stored = await storage.load()
  if (stored === null) return withOwner(storage, null, owner)
  checkOwner(stored, owner)
  const replaying = replayStored(stored, options)
  const loaded = await unlessAborted(signal, 'while the stored log was applied', replaying)
  // A joiner that replayed entries from before the snapshot would compute yet another history.
  const log = loaded.replayed.changedAt === null ? {} : logAfterSnapshot(stored)
  return withOwner(storage, { ...loaded, ...log }, owner)
}

type BeforeJoin = Omit<RuntimeOptions, 'channel' | 'failureDetection'>

async function join<M extends Machine>(options: BeforeJoin, nodeid: number): Promise<Replica<M>> {
  const { transport, group, signal } = options
  let failureDetection: FailureDetection | undefined
  let channel: Channel | undefined
  let runtime: ReplicaRuntime | undefined
  try {
    const tracking = transport.trackFailureDetection?.(() => runtime?.reporter.update())
    failureDetection =
      tracking && (await openUnlessAborted(signal, 'while the timeouts of the transport were read', tracking))
    // The transport sends the first event after `join` is fulfilled, so the runtime exists by then.
    const listener = (event: TransportEvent | DirectEvent): void => runtime?.event(event)
    const joining = transport.join(group, listener, listener)
    channel = await openUnlessAborted(signal, 'while the group was joined', joining)
    const { self } = channel
    if (self.nodeid !== nodeid) {
      throw new Error(
        `This node's id changed from ${nodeid} to ${self.nodeid} during the join. Open the replica again`,
      )
    }
    runtime = new ReplicaRuntime({ ...options, channel, failureDetection })
    runtime.start(self)
    if (runtime.ended !== null) throw startError(runtime.ended)
    return new Replica<M>(runtime, new MachineView(runtime.options.machine))
  } catch (error) {
    try {
      await Promise.all([channel?.close(), failureDetection?.close()])
    } finally {
      await options.vote.release()
    }
    throw error
  }
}

/** Returns what `opening` opens, or throws once the signal fires. */
async function openUnlessAborted<T extends { close(): Promise<void> }>(
  signal: AbortSignal | undefined,
  when: string,
  opening: Promise<T>,
): Promise<T> {
  try {
    return await unlessAborted(signal, when, opening)
  } catch (error) {
    // The opening may still succeed later. Its result must then be closed. If this fails, no caller is left
    // to handle it.
    opening.then((late) => late.close()).catch(() => {})
    throw error
  }
}

/** Returns the result of `work`, or throws once the signal fires. A daemon that hangs may never respond. */
function unlessAborted<T>(signal: AbortSignal | undefined, when: string, work: Promise<T>): Promise<T> {
  if (signal === undefined) return work
  let unlisten = (): void => {}
  const aborted = new Promise<never>((_, reject) => {
    const abort = (): void => reject(openingAborted(when, signal.reason))
    if (signal.aborted) abort()
    else unlisten = onAbort(signal, abort)
  })
  return Promise.race([work, aborted]).finally(unlisten)
}

/** Returns the error that ended the start. If its cause has a code, the error gets this code. */
function startError(ended: QuorateError): QuorateError {
  const { message, cause } = ended
  return cause instanceof QuorateError ? new QuorateError(cause.code, message, { cause }) : ended
}

/** Checks that the options name the quorum policy of the stored group (R3.4). */
function checkPolicy({ voters: { policy } }: CompleteOptions, opened: LoopStorage | null): void {
  const record = opened?.stored?.record
  if (!record?.group || record.voters.policy === policy) return
  fail(
    `the stored group has the policy ${record.voters.policy}, but this replica would use the policy ${policy}. ` +
      `Give the policy of the stored group. ${policyAdvice}`,
  )
}
