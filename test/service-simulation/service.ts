// Defines the service under simulation, and the interface of the workloads that exercise it.
//
// The service combines the three parts of `quorate` (locks, store and jobs) with three that stand in for an
// application's code (board, mail and ledger). It comes in two builds, which differ in the ledger's version,
// so that a run can include an upgrade.

import type { Replica } from '@quorate/core'
import { jobService } from '@quorate/jobs'
import { lockService } from '@quorate/locks'
import { combineServices } from '@quorate/server'
import { storeService } from '@quorate/store'
import type { Acting, SimulatedCaller, SimulatedRun } from '@quorate/testkit/service'
import { board } from './board.ts'
import { createLedgers, type TaskHandler } from './ledger.ts'
import { createMail, Directory } from './mail.ts'
import type { CallListener } from './operations.ts'

/** Creates the current build (`service`), the previous build, and the user directory that they share. */
export function createBuilds(performTask: TaskHandler) {
  const directory = new Directory()
  const { v1, v2 } = createLedgers(performTask)
  const parts = {
    locks: lockService,
    store: storeService,
    jobs: jobService({ kinds: ['handler'] }),
    board,
    mail: createMail(directory),
  }

  const previous = combineServices({ name: 'simulated', version: 1, parts: { ...parts, ledger: v1 } })
  const service = combineServices({
    name: 'simulated',
    version: 2,
    previous,
    parts: { ...parts, ledger: v2 },
  })
  return { directory, previous, service }
}

export type Builds = ReturnType<typeof createBuilds>
export type Simulated = Builds['service']
export type SimulatedReplica = Replica<Simulated['machine']>

/** Simulated client processes, by the name of their identity. */
export type Callers = Readonly<Record<string, SimulatedCaller<Simulated>>>

/** The argument of a caller's `act` function. */
export type CallerContext = Acting<Simulated>

/** Options for an operator's client that no fault has affected. */
export interface OperatorOptions {
  readonly urls: readonly string[]
  readonly token: string
}

/** A set of callers that exercise one feature, together with the checks on what they observe. */
export interface Workload {
  readonly callers: Callers

  /** Called in a node's process each time the node starts. */
  onNodeStart?(replica: SimulatedReplica): void

  /** Called in a node's process for each call that succeeds. */
  readonly onCallServed?: CallListener

  /** Runs the final checks, once the faults are over and all nodes are up to date. */
  check(run: SimulatedRun, operator: OperatorOptions): Promise<void>
}

/**
 * Returns whether a fault can explain why a node lost work that it started at `startMs`. This is always true
 * in a harsh run, where faults may exceed what the cluster is designed to survive.
 *
 * @param nodeid if the node is unknown, a fault on any node counts
 */
export function isExplainedByFault(
  run: SimulatedRun,
  startMs: number,
  nodeid: number | null = null,
): boolean {
  if (run.isHarsh) return true

  return run.faults.some((fault) => {
    const overlapsWork = fault.untilMs === null || fault.untilMs >= startMs
    const hitsNode = fault.nodeid !== null && (nodeid === null || fault.nodeid === nodeid)
    return overlapsWork && (fault.name === 'upgrade' || hitsNode)
  })
}
