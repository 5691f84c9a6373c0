// During an upgrade, replicas run different versions of the user's machine, and each version may come with
// its own `client` and `invariant`. This file picks each replica's functions, and calls the invariants.

import { type Index, MachineView } from '@quorate/core/internal/simulation'
import type { AnyClientOptions, SimulatedEvent, SimulatedReplica } from './clients.ts'
import type { Group } from './group.ts'
import type { Replica } from './replica.ts'
import { Violation } from './violation.ts'

type UserFunctions = Pick<AnyClientOptions, 'client' | 'invariant'>

/** The user's functions for one version of the machine. */
interface ClientVersion extends UserFunctions {
  readonly view: MachineView

  /** The path of this version's options, such as `previous.`. Empty for the newest version. */
  readonly path: string

  /** By node id: the events that the invariant has not seen yet. */
  readonly unseenEvents: Map<number, SimulatedEvent[]>
}

export class ClientVersions {
  readonly #group: Group
  readonly #versions: readonly ClientVersion[]

  /** Sum of the replicas' applied indexes at the last check, which is a cheap way to detect progress. */
  #checkedIndexSum = 0

  constructor(group: Group, options: AnyClientOptions) {
    this.#group = group
    this.#versions = listClientVersions(new MachineView(group.builds.newest), options)
  }

  /** Returns the functions for a replica's version, or else for the next newer version that has any. */
  find({ nodeid, loop }: Replica): ClientVersion {
    // The state's version is 0 until the replica has applied its first entry.
    const runningVersion = loop.replicated.versions.machine || this.#group.builds.installedOn(nodeid).version
    return this.#versions.find(({ view }) => view.machine.version >= runningVersion) as ClientVersion
  }

  /** Keeps the events of an entry for the next call of the invariant. */
  recordEvents(replica: Replica, index: Index, events: readonly unknown[]): void {
    const { invariant, unseenEvents } = this.find(replica)
    if (invariant === undefined) return

    const queue = unseenEvents.get(replica.nodeid) ?? []
    for (const event of events) queue.push({ index, event })
    unseenEvents.set(replica.nodeid, queue)
  }

  /**
   * Calls the user's invariants if any replica has applied something since the last call.
   *
   * @throws {Violation} if an invariant reports a problem
   */
  checkInvariants(): void {
    const replicas = this.#group.listReplicas()
    const indexSum = replicas.reduce((sum, { loop }) => sum + loop.replicated.index, 0)
    if (indexSum === this.#checkedIndexSum) return

    this.#checkedIndexSum = indexSum
    for (const version of this.#versions) this.#checkInvariant(version, replicas)
  }

  #checkInvariant(version: ClientVersion, allReplicas: readonly Replica[]): void {
    const { invariant, unseenEvents } = version
    if (invariant === undefined) return

    const replicas = allReplicas
      .filter((replica) => this.find(replica) === version)
      .map((replica) => toSimulatedReplica(replica, version))
    if (replicas.length === 0) return

    for (const { nodeid } of replicas) unseenEvents.delete(nodeid)

    const problem = invariant(replicas)
    if (problem) throw new Violation('your invariant', problem)
  }
}

/** Returns the versions for which the options have a client, oldest first. */
function listClientVersions(
  view: MachineView | undefined,
  options: (UserFunctions & { readonly previous?: unknown }) | undefined,
  path = '',
): ClientVersion[] {
  if (view === undefined || options === undefined) return []

  const previousOptions = options.previous as AnyClientOptions | undefined
  const olderVersions = listClientVersions(view.previous, previousOptions, `${path}previous.`)
  return [...olderVersions, { ...options, view, path, unseenEvents: new Map() }]
}

function toSimulatedReplica(
  { nodeid, loop }: Replica,
  { view, unseenEvents }: ClientVersion,
): SimulatedReplica<unknown> {
  const { replicated } = loop
  const { index } = replicated

  // Before its first entry, a replica has the initial state of its own build, which may be another version.
  const state = index === 0 ? view.initial : view.select(replicated.state, replicated.versions.machine)

  return { nodeid, index, state, nowMs: replicated.timeMs, events: unseenEvents.get(nodeid) ?? [] }
}
