// `replica.admin`: the calls for operators and their tools.

import { failOnProblem, nodeidsProblem } from '../check-options.ts'
import type { MachineView } from '../machine/history/machine-view.ts'
import {
  listEffects,
  listTimers,
  type PendingEffect,
  type PendingTimer,
} from '../machine/history/pending-work.ts'
import { upgradeHoldKey } from '../machine/state/metadata.ts'
import type { ReplicaBounds } from '../model/limits-and-timeouts.ts'
import type { Stored } from '../ports/storage.ts'
import type { CallOptions, OnceOptions } from './calls/call-options.ts'
import { capture } from './loop/snapshots.ts'
import type { DrainOptions, ResumeOptions } from './members/drains.ts'
import type { ChangeVotersOptions, VoterPlan } from './members/voter-changes.ts'
import type { Tunables } from './open/change-bounds.ts'
import type { ForceOrder } from './open/options.ts'
import { type Inspection, inspectReplica } from './reports/inspection.ts'
import type { ReplicaRuntime } from './runtime.ts'

/**
 * Maintenance, recovery and diagnostics for a replica and its group. This is the type of `replica.admin`.
 *
 * For a part of a combined machine, `timers` and `effects` list only that part's work. All other members
 * concern the whole replica.
 */
export class ReplicaAdmin {
  readonly #runtime: ReplicaRuntime
  readonly #view: MachineView

  constructor(runtime: ReplicaRuntime, view: MachineView) {
    this.#runtime = runtime
    this.#view = view
  }

  /** Keeps Vue from wrapping this object in a proxy, which could not reach its private fields. */
  get [Symbol.toStringTag](): string {
    return 'ReplicaAdmin'
  }

  /**
   * Drains a node: it gets no new effects, lets its running ones finish, and hands its leadership over. It
   * still votes, and serves commands and reads. The promise is fulfilled when the node performs nothing any
   * more. Meanwhile, `replica.status.drains` shows what is left.
   *
   * ```ts
   * await replica.admin.drain({ nodeid: 2 })
   * await replica.admin.resume({ nodeid: 2 })
   * ```
   *
   * Drain this replica before you close it, so that a restart aborts no work:
   *
   * ```ts
   * await replica.admin.drain({ until: 'restart', deadlineMs: 60_000 }).catch(console.error)
   * await replica.close()
   * ```
   *
   * An effect waits if only draining nodes can perform it. If all nodes are draining, nobody leads.
   *
   * @throws {QuorateError} `DeadlineExceeded`, `Aborted`: the wait was cancelled, which does not cancel the
   * drain. The code is also `Aborted` if somebody resumes the node first
   */
  drain(options: DrainOptions = {}): Promise<void> {
    return this.#runtime.drains.drain(options)
  }

  /**
   * Cancels the drain of a node, so that it gets effects again. If the node has stopped after a drain,
   * `ctx.isDraining` becomes false for it. The call has no effect on a replica that drains until its restart
   * and still runs.
   *
   * @throws {QuorateError} `DeadlineExceeded`, `Aborted`
   */
  resume(options: ResumeOptions = {}): Promise<void> {
    return this.#runtime.drains.resume(options)
  }

  /**
   * Keeps the group at its versions until `releaseUpgrades`, even if all voters have a newer build. So each
   * node can still return to its old build. A switch that has already started finishes first:
   * `replica.version` shows the held version.
   *
   * @throws {QuorateError} as `replica.metadata.update`, because the hold is the record `$upgrade-hold`
   */
  async holdUpgrades(options: OnceOptions = {}): Promise<void> {
    await this.#runtime.metadata.update(upgradeHoldKey, () => true, options)
  }

  /**
   * Lets the group switch once all voters have a newer build. The event `migrated` reports the switch.
   *
   * @throws {QuorateError} `NoQuorum`, `DeadlineExceeded`, `Aborted`
   */
  async releaseUpgrades(options: OnceOptions = {}): Promise<void> {
    await this.#runtime.metadata.update(upgradeHoldKey, () => undefined, options)
  }

  /**
   * Adds and removes voters while the group runs. No confirmed command is lost, and no replica restarts. The
   * promise is fulfilled when the group has committed the new voters.
   *
   * ```ts
   * await replica.admin.changeVoters({ add: [4], remove: [2] })
   * ```
   *
   * Open a replica on each new node first. It joins as a standby, and the change waits until it has caught
   * up. A removed voter continues as a standby, and may be absent. Calls that overlap, also on different
   * replicas, take effect one after the other. It is safe to repeat a call.
   *
   * For a moment, the group needs a majority of the old voters and one of the new voters.
   * `replica.status.voters.next` and the event `voters` show this. See docs/protocol/voters.md (R5.36 to
   * R5.41).
   *
   * @throws {QuorateError} `Rejected`: a new node is absent or runs only a learner, the new voters would have
   * no majority, or the policy is `votequorum`; `NoQuorum`: the voters in the view have no majority;
   * `DeadlineExceeded`, `Aborted`: the change is cancelled if the error's outcome is `unapplied`. Otherwise
   * the group may still complete it
   */
  changeVoters(options: ChangeVotersOptions): Promise<VoterPlan> {
    return this.#runtime.voterChanges.change(options)
  }

  /**
   * Confirms that a node was fenced: all processes that had run there by then have stopped. The report may
   * come late, and more than once. It is ignored with the warning `fencing-rejected` if the node is in the
   * view, or if this replica has entered an epoch since the fencing. **A false report can lose confirmed
   * commands** (R5.22).
   *
   * @param atMs time at which the fencing was confirmed, by this host's clock, in milliseconds since 1970.
   * Default: now
   * @throws {QuorateError} `BadOption`: the node id is not valid, or the time lies in the future
   */
  reportFenced(nodeid: number, atMs?: number): void {
    this.#runtime.checkOpen()
    failOnProblem('replica.admin.reportFenced ', nodeidsProblem([nodeid]))
    const agoMs = atMs === undefined ? 0 : this.#runtime.options.clock.wallMs() - atMs
    if (!(agoMs >= 0)) {
      failOnProblem('replica.admin.reportFenced ', `needs a time that is not in the future (got ${atMs})`)
    }
    this.#runtime.reportFenced(nodeid, agoMs)
  }

  /**
   * Overrides the rules when a group cannot recover automatically, because
   *
   * - a majority of the voters is lost for good;
   * - all voters run, but too many have lost their data (the obstacle `lost-data`). The order is then `{}`;
   * - some voters have never been started;
   * - only a lost node could tell which log is right;
   * - the group was forced in several places (`replica.status.conflict`). `logOf` then chooses the side that
   *   continues.
   *
   * Call it once, on one replica. The order has taken effect when `replica.status.generation` has changed,
   * and the event `quorum` follows. The event `no-quorum` says what is still missing.
   * If the membership changes before either event, call `force` again.
   *
   * **Confirmed commands can be lost,** if the chosen log does not contain them. First make sure that the
   * nodes in `missing` cannot continue among themselves. A node that returns with the old log archives it,
   * emits the warning `archived`, and starts over empty. So if they have continued, empty this replica's
   * storage before it meets them.
   *
   * With the policy `majority`, a group that works changes its voters with `changeVoters` instead. With
   * `votequorum`, omit `voters`: a missing voter then votes again when it returns. That policy accepts an
   * order even if the group works. Never call `force` on a node that was removed from the group. See
   * docs/protocol/recovery.md.
   *
   * ```ts
   * replica.admin.force({ missing: [2, 3], voters: [1] })
   * await replica.ready()
   * ```
   *
   * @throws {QuorateError} `NoQuorum`: the local daemon is down; `Rejected`: the policy is `majority`, and
   * the group has a majority even without the nodes in `missing`, unless the order chooses a side
   */
  force(order: ForceOrder): void {
    this.#runtime.force(order)
  }

  /**
   * Returns a snapshot for a backup, while commands continue. It has every write that was confirmed before
   * this call, whichever version the group runs. The chunks of the snapshot are encoded one by one, when they
   * are read.
   *
   * @throws {QuorateError} `NoQuorum`, `DeadlineExceeded`, `Aborted`, `Overloaded`
   */
  capture(call: CallOptions = {}): Promise<Stored> {
    const runtime = this.#runtime
    const { group, machine } = runtime.options
    return runtime.read(
      () => capture(runtime.loop, { group, nodeid: runtime.nodeid, machine: machine.name }),
      call,
    )
  }

  /** The limits and timeouts in force. */
  get bounds(): ReplicaBounds {
    return this.#runtime.bounds
  }

  /**
   * Changes limits and timeouts of this replica while it runs. `undefined` restores the value given to
   * `openReplica`. If a value is not valid, nothing changes. The event `tuned` reports the change.
   *
   * Changes take effect immediately, with two exceptions: `retainedEntriesMax` and `retainedBytesMax` apply
   * from the next entry, and `collectionMs` from the next view. `limits.chunkBytesMax` and
   * `limits.chunksInFlightMax` cannot be changed, because transfers in flight depend on them.
   *
   * ```ts
   * replica.admin.tune({ limits: { batchCommandsMax: 64 }, timeouts: { noQuorumMs: 5000 } })
   * ```
   */
  tune(changes: Tunables): void {
    this.#runtime.tune(changes)
  }

  /**
   * Like `replica.barrier`, but always takes a round trip through the ring. Use it for health checks: other
   * reads use the direct channel, and so can succeed while Corosync hangs. It also corrects
   * `replica.status.nowMs` after a leap of this node's clock (R12.9).
   *
   * @throws {QuorateError} `NoQuorum`, `DeadlineExceeded`, `Aborted`, `Overloaded`
   */
  probe(call: CallOptions = {}): Promise<void> {
    return this.#runtime.read(() => undefined, call, true)
  }

  /**
   * Yields the timers of the machine in the order in which they will fire, but postponed ones first. Do not
   * use `await` in the loop.
   *
   * ```ts
   * for (const { key, dueMs } of replica.admin.timers()) console.log(key, new Date(dueMs))
   * ```
   */
  timers(): Generator<PendingTimer, undefined> {
    return listTimers(this.#runtime.loop.replicated, this.#view.prefix)
  }

  /**
   * Yields the effects of the machine that have not ended, the oldest first. Do not use `await` in the loop.
   *
   * ```ts
   * for (const { key, attempt, lastError } of replica.admin.effects()) console.log(key, attempt, lastError)
   * ```
   */
  effects(): Generator<PendingEffect, undefined> {
    return listEffects(this.#runtime.loop.replicated, this.#view.prefix)
  }

  /**
   * Returns the last entries of the log, and the digest of the state, for debugging. Unlike
   * `replica.history`, it includes entries that are not committed yet. The digest takes longer the more has
   * changed since the last one.
   */
  inspect(entriesMax: number): Inspection {
    return inspectReplica(this.#runtime, entriesMax)
  }
}
