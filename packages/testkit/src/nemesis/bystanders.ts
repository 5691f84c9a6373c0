// The rule for bystanders: a single fault must not end work on a host that it does not touch. See
// docs/internals/nemesis.md.

import { describeFault, type Fault } from './faults.ts'
import type { Journal } from './journal.ts'

/** Long work of a service on all nodes, such as commands that hold locks. Its leases have the default TTL. */
export interface Bystanders {
  /** Starts the work. Resolves when all of it runs. */
  begin(): Promise<void>
  /** Lets the work finish, and returns what has become of it. */
  finish(): Promise<readonly Bystander[]>
}

export interface Bystander {
  /** For messages, such as `the job 'a'`. */
  readonly name: string
  /** Node on whose host the work ran. */
  readonly node: number
  /** Says how the work was ended; `null` if it ran until it was told to finish. */
  readonly ended: string | null
}

/** The record of a single fault. */
export interface SingleFault {
  readonly fault: Fault
  /** The only node that the fault has touched. */
  readonly node: number
  readonly work: readonly Bystander[]
  /** True if a process waited so long for a CPU that the other hosts were disturbed, too. */
  readonly wasBusy: boolean
}

/** How much the rule has judged. If `judged` is 0, a run says nothing about the rule. */
export interface BystanderCounts {
  /** Number of single faults. */
  readonly faults: number
  /** Pieces of work that ran on an undisturbed host during one of these faults, and got a verdict. */
  readonly judged: number
  /** Those among them that were ended. Each is a violation. */
  readonly ended: number
}

/** Judges single faults, and writes the violations into a journal. */
export class BystanderRule {
  counts: BystanderCounts = { faults: 0, judged: 0, ended: 0 }
  readonly #journal: Journal

  constructor(journal: Journal) {
    this.#journal = journal
  }

  judge({ fault, node, work, wasBusy }: SingleFault): void {
    const undisturbed = work.filter((each) => each.node !== node)
    const problems = undisturbed
      .filter(({ ended }) => ended !== null)
      .map(
        (each) =>
          `The single fault '${describeFault(fault)}' has ended ${each.name} on the undisturbed node ${each.node}: ${each.ended}`,
      )
    const [violations, excused] = wasBusy ? [[], problems] : [problems, []]
    if (undisturbed.length === 0) this.#journal.addViolation('No work ran on an undisturbed node')
    for (const problem of violations) this.#journal.addViolation(problem)
    for (const problem of excused) {
      this.#journal.notJudged.push(`Not judged, because the host was busy: ${problem}`)
    }
    this.counts = {
      faults: this.counts.faults + 1,
      judged: this.counts.judged + undisturbed.length - excused.length,
      ended: this.counts.ended + violations.length,
    }
  }
}
