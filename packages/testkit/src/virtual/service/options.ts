// The options of `simulateService`, and the context that its callers receive.

import type { ClientOptions, Connection, TypedService } from '@quorate/client'
import type { StateOf } from '@quorate/core'
import type { Identity, Service } from '@quorate/server'
import type { AppliedCommand } from '../../report/transcript.ts'
import type { Random } from '../../simulate/world/random.ts'
import type { ServiceFault } from './plan.ts'
import type { ServiceCluster, ServiceClusterOptions } from './service-cluster.ts'

export type AnyService = Service & TypedService

/** The context of a caller's action. */
export interface Acting<S extends AnyService> {
  readonly name: string
  /** The caller's connection. The seed chooses its way to the nodes, and whether it has a WebSocket. */
  readonly client: Connection<S>
  /**
   * Its options, for further clients such as a `LockClient`. The simulation does not count their calls. So a
   * command that both they and `client` submit seems to be applied too often.
   */
  readonly options: ClientOptions
  readonly random: Random
  /** Fires after `afterFaults`. An action that runs for ever, such as a watch, must stop then. */
  readonly signal: AbortSignal
  readonly run: SimulatedRun
}

export interface SimulatedCaller<S extends AnyService> extends Partial<Pick<Identity, 'role' | 'prefixes'>> {
  /**
   * For a user of your own `authenticate`. Default: tokens of the group, which expire. Their `role` defaults
   * to `client`.
   */
  readonly token?: ClientOptions['token']
  /**
   * Called again and again in the caller's own process, with pauses of up to a second. It may throw a
   * `ServiceRejection`. Any other error fails the run, except a `ServiceError` in a harsh run.
   */
  act(acting: Acting<S>): unknown
  /** Number of further concurrent calls of `act` in the fault `burst`. Default: 0. */
  readonly burst?: number
}

export interface CausedFault {
  readonly name: ServiceFault
  /** `null` unless the fault has hit one node. */
  readonly nodeid: number | null
  /** When it was over, on the clock of `performance.now()`; `null` until then. */
  untilMs: number | null
}

export interface SimulatedRun {
  readonly cluster: ServiceCluster
  /**
   * False in three of four runs. Faults then come one at a time, and stay within what the documentation
   * promises to survive. So no call may fail. In a harsh run, they overlap and last longer, and only safety
   * counts.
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
  /** By name. Each is an identity, and has its own process. */
  readonly callers: Readonly<Record<string, SimulatedCaller<S>>>
  /**
   * Called after each entry, on each node that runs this version. Returns a message if the state is wrong.
   */
  readonly invariant?: (state: StateOf<S['machine']>) => string | undefined | false
  /**
   * Called when all nodes are up to date again, and no new actions start. Actions that run for ever still do,
   * so check here that their watches catch up. Throws to fail the run.
   */
  readonly afterFaults?: (run: SimulatedRun) => unknown
  /**
   * Called when everything has settled: the callers have stopped, the effects have ended, and the clocks have
   * leapt to the remaining timers. Throws to fail the run.
   */
  readonly check?: (state: StateOf<S['machine']>, run: SimulatedRun) => unknown
  /**
   * The faults from which each seed chooses its own subset. Default: all. With `upgrade`, the nodes start
   * with the `previous` service: in every other run, or in each run if you name this fault. Until the switch,
   * callers may get errors for operations and inputs that the old version lacks.
   */
  readonly faults?: readonly ServiceFault[]
  /**
   * An error in one of the service's functions fails the run, unless one of these matches its message or its
   * stack.
   */
  readonly expectedErrors?: readonly RegExp[]
  /** Virtual time with faults, in milliseconds. Default: 60,000. */
  readonly durationMs?: number
  /**
   * Commands that may fail in all their calls. For any other, `runSimulation` and `quorate-simulate` then
   * fail.
   */
  readonly neverSucceeds?: readonly string[]
}
