// The problems that services report, and the events for the start and the end of every problem.

import type { Identity, Problem, Status } from '@quorate/client'
import { reasonOf } from '@quorate/client/base'
import { QuorateError, type ReplicaStatus } from '@quorate/core'
import { Scope } from '../../access/prefixes.ts'
import type { FindProblems, FoundProblem, ProblemOptions } from '../../service/reports.ts'
import { describeFinding } from './operator-messages.ts'
import { shorten, type Timeline } from './timeline.ts'

const listedMax = 10

/** A check ends after this many further problems, because it runs each second. */
const countedMax = 100

/**
 * A problem becomes an event once this many checks in a row have found it. Shorter ones are part of every
 * restart.
 */
const checksMin = 2

/** The events `quorum`, `transfer` and `warning` report these problems of a node. */
const reportedOtherwise = /^(catching-up|no-quorum|bootstrap|cut-off|corosync-down)$/

interface Source extends Required<ProblemOptions> {
  readonly find: FindProblems
  found: readonly Problem[]
}

export class Problems {
  readonly #timeline: Timeline
  readonly #sources: Source[] = []
  /** The problems of the last check, each with the number of checks that have found it. */
  #known = new Map<string, { readonly problem: Problem; readonly checks: number }>()

  constructor(timeline: Timeline) {
    this.#timeline = timeline
  }

  add(find: FindProblems, { scope = 'group' }: ProblemOptions): void {
    this.#sources.push({ find, scope, found: [] })
  }

  /** The problems of this node, as of the last check. */
  get ofNode(): Problem[] {
    return this.#list('node')
  }

  /** Returns those problems of the group that an identity may see, as of the last check. */
  ofGroup(prefixes: Identity['prefixes']): Problem[] {
    const isVisible = ({ subject }: Problem): boolean =>
      prefixes === null ||
      (subject !== undefined && new Scope({ name: '', prefixes }, subject.kind).has(subject.name))
    return this.#list('group').filter(isVisible)
  }

  /** Asks the services. A replica without a majority keeps the problems of the group that it last found. */
  check({ primary, self }: ReplicaStatus): void {
    for (const source of this.#sources) {
      if (source.scope === 'group' && !primary) continue
      const node = source.scope === 'node' ? self.nodeid : null
      source.found = collect(source.find).map((each) => ({
        ...each,
        node,
        isCritical: each.isCritical === true,
      }))
    }
  }

  /** Records the problems that have started or ended since the last call. */
  recordChanges({ problems }: Pick<Status, 'problems'>): void {
    const ofNodes = problems.filter(
      ({ node, isCritical, code }) => (node !== null || isCritical) && !reportedOtherwise.test(code),
    )
    const before = this.#known
    this.#known = new Map()
    for (const problem of [...ofNodes, ...this.#list('group')]) {
      const key = JSON.stringify([problem.code, problem.node, problem.subject])
      if (this.#known.has(key)) continue
      const { problem: first = problem, checks = 0 } = before.get(key) ?? {}
      this.#known.set(key, { problem: checks < checksMin ? problem : first, checks: checks + 1 })
      if (checks + 1 === checksMin) this.#record('warn', describeFinding(problem), problem)
    }
    for (const [key, { problem, checks }] of before) {
      if (checks >= checksMin && !this.#known.has(key)) {
        this.#record('info', `Resolved: ${problem.message}`, problem)
      }
    }
  }

  #record(level: 'info' | 'warn', message: string, { code, node, subject }: Problem): void {
    this.#timeline.record({ kind: 'problem', level, message, facts: { code, node, subject } })
  }

  #list(scope: Source['scope']): Problem[] {
    return this.#sources.flatMap((source) => (source.scope === scope ? source.found : []))
  }
}

/** Calls a function of a service. Its failure is a problem, too, and must not end the node. */
function collect(find: FindProblems): FoundProblem[] {
  try {
    const all: FoundProblem[] = []
    for (const each of find()) {
      all.push({ ...each, message: shorten(each.message), hint: shorten(each.hint) })
      if (all.length === listedMax + countedMax) break
    }
    const [next, ...more] = all.splice(listedMax)
    if (next === undefined) return all
    const count = more.length + 1
    const message = `${count === countedMax ? 'At least ' : ''}${count} more problems of this kind are not listed`
    return [...all, { code: next.code, message, hint: 'Fix the listed ones first' }]
  } catch (error) {
    // During an upgrade, the state does not have the version that the service expects.
    if (error instanceof QuorateError) return []
    const message = shorten(`A check for problems has failed: ${reasonOf(error)}`)
    return [{ code: 'check-failed', message, hint: 'Look for a bug in the function given to addProblems' }]
  }
}
