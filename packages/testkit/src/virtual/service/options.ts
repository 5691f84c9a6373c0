// The public types of `simulateService`. A test describes its workload as a set of callers: simulated users
// who each repeat an action against the service while faults are injected.

import type { ClientOptions, Connection, TypedService } from '@quorate/client'
import type { StateOf } from '@quorate/core'
import type { Identity, Service } from '@quorate/server'
import type { AppliedCommand } from '../../report/transcript.ts'
import type { Random } from '../../simulate/world/random.ts'
import type { ServiceFault } from './plan.ts'
import type { ServiceCluster, ServiceClusterOptions } from './service-cluster.ts'

export type AnyService = Service & TypedService

/** The context that is passed to a caller's action. */
export interface Acting<S extends AnyService> {
  readonly name: string

  /** The caller's connection. The seed decides its route to the nodes, and whether it uses a WebSocket. */
  readonly client: Connection<S>

  /**
   * The connection's options, for creating other clients such as a `LockClient`. The simulation does not
   * count their calls, so if they submit the same command as `client`, it appears to be applied too often.
   */
  readonly options: ClientOptions

  readonly random: Random

  /** Aborted once `afterFaults` has finished. An endless action, such as a watch, must stop at that point. */
  readonly signal: AbortSignal

  readonly run: SimulatedRun
}

export interface SimulatedCaller<S extends AnyService> extends Partial<Pick<Identity, 'role' | 'prefixes'>> {
  /**
   * Set this if your service has its own `authenticate`. Otherwise the caller gets expiring tokens from the
   * group, whose `role` defaults to `client`.
   */
  readonly token?: ClientOptions['token']

  /**
   * Called repeatedly in the caller's own process, with pauses of up to a second. It may throw a
   * `ServiceRejection`, or in a harsh run any `ServiceError`. Every other error fails the run.
   */
  act(acting: Acting<S>): unknown

  /** Number of additional, concurrent calls of `act` during a `burst` fault. Default: 0. */
  readonly burst?: number
}

export interface CausedFault {
  readonly name: ServiceFault

  /** The node that was hit, or `null` if the fault does not target a single node. */
  readonly nodeid: number | null

  /** The value of `performance.now()` when the fault ended, or `null` while it lasts. */
  untilMs: number | null
}

export interface SimulatedRun {
  readonly cluster: ServiceCluster

  /**
   * One in four runs is harsh: its faults overlap and last longer, and only safety is checked. In the other
   * runs, faults come one at a time and stay within the documented limits, so no call may fail.
   */
  readonly isHarsh: boolean

  /** The faults so far. */
  readonly faults: readonly CausedFault[]

  /** The commands that the group has applied so far, in order. */
  readonly applied: readonly AppliedCommand[]

  /** Counts an event for the report. */
  count(event: string): void
}

export interface SimulateServiceOptions<S extends AnyService>
  extends Pick<ServiceClusterOptions, 'node' | 'onStart'> {
  readonly seed: number

  /** The callers by name. Each has its own identity and its own process. */
  readonly callers: Readonly<Record<string, SimulatedCaller<S>>>

  /** Called after each entry, on every node that runs this version. Return a message to fail the run. */
  readonly invariant?: (state: StateOf<S['machine']>) => string | undefined | false

  /**
   * Called once all nodes are up to date again and no new actions start. Endless actions are still running,
   * so this is the place to check that their watches catch up. Throw to fail the run.
   */
  readonly afterFaults?: (run: SimulatedRun) => unknown

  /**
   * Called when everything has settled: the callers have stopped, the effects have finished, and the clocks
   * have jumped ahead to the remaining timers. Throw to fail the run.
   */
  readonly check?: (state: StateOf<S['machine']>, run: SimulatedRun) => unknown

  /**
   * The faults from which each seed chooses its own subset. Default: all.
   *
   * For an `upgrade`, the nodes start out with the `previous` service. This happens in every other run by
   * default, and in every run if you list the fault. Until the group switches versions, callers may get
   * errors for operations and inputs that the old version lacks.
   */
  readonly faults?: readonly ServiceFault[]

  /**
   * An error in any of the service's functions fails the run, unless its message or stack matches one of
   * these patterns.
   */
  readonly expectedErrors?: readonly RegExp[]

  /** How long to inject faults, in virtual time. Default: 60,000. */
  readonly durationMs?: number

  /**
   * Commands and effects that are allowed to fail every time. `runSimulation` and `quorate-simulate` report a
   * failure if any other command is called, or any other effect fails, and it succeeds in no run.
   */
  readonly neverSucceeds?: readonly string[]
}
