// Checks that a fault on one node does not interrupt work on the other nodes. A bystander is a piece of
// long-running work that is started for this purpose (see docs/internals/fault-testing.md).

import { describeFault, type Fault } from './faults.ts'
import type { Journal } from './journal.ts'

/**
 * Controls long-running work on all nodes, such as commands that hold locks. Its leases have the default TTL.
 */
export interface Bystanders {
  /** Starts the work, and resolves once all of it is running. */
  begin(): Promise<void>

  /** Lets the work finish, and returns the outcome of each piece. */
  finish(): Promise<readonly Bystander[]>
}

export interface Bystander {
  /** A description to use in messages, such as `the job 'a'`. */
  readonly name: string

  /** Node on whose host the work ran. */
  readonly node: number

  /** Describes how the work was interrupted; `null` if it ran until it was told to finish. */
  readonly ended: string | null
}

/** A fault that was injected in isolation, and the work that was running at the time. */
export interface SingleFault {
  readonly fault: Fault

  /** The only node that the fault affected. */
  readonly node: number

  readonly work: readonly Bystander[]

  /** True if a process waited so long for a CPU that the other hosts were disturbed, too. */
  readonly wasBusy: boolean
}

/** Counts how much was checked. If `judged` is 0, a run says nothing about the rule. */
export interface BystanderCounts {
  /** Number of single faults. */
  readonly faults: number

  /** Number of bystanders that ran on an undisturbed host during one of these faults and got a verdict. */
  readonly judged: number

  /** Number of those bystanders that were interrupted, each of which is a violation. */
  readonly ended: number
}

/** Checks the bystanders after each single fault, and records violations in a journal. */
export class BystanderRule {
  counts: BystanderCounts = { faults: 0, judged: 0, ended: 0 }
  readonly #journal: Journal

  constructor(journal: Journal) {
    this.#journal = journal
  }

  check({ fault, node, work, wasBusy }: SingleFault): void {
    const undisturbed = work.filter((bystander) => bystander.node !== node)
    if (undisturbed.length === 0) this.#journal.addViolation('No work ran on an undisturbed node')

    const counts = { ...this.counts, faults: this.counts.faults + 1 }

    for (const bystander of undisturbed) {
      if (bystander.ended === null) {
        counts.judged += 1
      } else if (wasBusy) {
        // The lack of CPU time may have interrupted the work, so the fault cannot be blamed.
        const problem = describeInterruption(fault, bystander)
        this.#journal.notJudged.push(`Not judged, because the host was busy: ${problem}`)
      } else {
        this.#journal.addViolation(describeInterruption(fault, bystander))
        counts.judged += 1
        counts.ended += 1
      }
    }

    this.counts = counts
  }
}

function describeInterruption(fault: Fault, { name, node, ended }: Bystander): string {
  return `The single fault '${describeFault(fault)}' has ended ${name} on the undisturbed node ${node}: ${ended}`
}
