// Collects the problems that services and the server report, and records in the timeline when each problem
// appears and when it is resolved.
//
// A source is a function that returns its current problems, which concern either this node or the whole
// group. Once a second, a check calls the sources and caches their results.
//
// A problem also leaves the status if we can no longer observe it, for example because its node has died or a
// worse problem hides it. It does not count as resolved then.

import type { Identity, NodeReport, Problem, Status } from '@quorate/client'
import { reasonOf } from '@quorate/client/base'
import { QuorateError, type ReplicaStatus } from '@quorate/core'
import { hasOwnEvents, toProblemEvent, truncateMessage } from '@quorate/monitor/internal'
import { Scope } from '../../access/prefixes.ts'
import type { FindProblems, FoundProblem, ProblemOptions } from '../../service/reports.ts'
import type { Timeline } from './timeline.ts'

/** Maximum number of problems listed per source. */
const listedMax = 10

/** Maximum number of further problems counted per source, which bounds the cost of a check. */
const countedMax = 100

/**
 * A problem only enters the timeline after this many consecutive checks, because brief problems accompany
 * every restart.
 */
const checksBeforeEvent = 2

interface Source extends Required<ProblemOptions> {
  readonly find: FindProblems
  latestProblems: readonly Problem[]
}

interface OngoingProblem {
  readonly problem: Problem

  /** Number of consecutive checks that have found the problem. */
  readonly checks: number
}

/** The result of calling a source. */
interface Collected {
  readonly listed: readonly FoundProblem[]

  /** The problems beyond `listedMax`; `null` if they are unknown, because the source failed or has too many. */
  readonly omitted: readonly FoundProblem[] | null
}

export class Problems {
  readonly #timeline: Timeline
  readonly #sources: Source[] = []
  #ongoing = new Map<string, OngoingProblem>()

  /** Keys of the problems that a source has stopped listing although they may persist. */
  readonly #unlistedKeys = new Set<string>()

  constructor(timeline: Timeline) {
    this.#timeline = timeline
  }

  add(find: FindProblems, { scope = 'group' }: ProblemOptions): void {
    this.#sources.push({ find, scope, latestProblems: [] })
  }

  /** Returns this node's problems as of the last check. */
  listForNode(): Problem[] {
    return this.#list('node')
  }

  /** Returns the group-wide problems that an identity with these prefixes may see, as of the last check. */
  listForGroup(prefixes: Identity['prefixes']): Problem[] {
    const problems = this.#list('group')
    if (prefixes === null) return problems

    return problems.filter(({ subject }) => {
      if (subject === undefined) return false

      const allowedNames = new Scope({ name: '', prefixes }, subject.kind)
      return allowedNames.has(subject.name)
    })
  }

  /** Calls the sources and caches their results. */
  check({ primary, self }: ReplicaStatus): void {
    for (const source of this.#sources) {
      // A replica without a majority has no newer state, so it keeps the last group-wide problems it found.
      if (source.scope === 'group' && !primary) continue

      const node = source.scope === 'node' ? self.nodeid : null
      const toProblem = (found: FoundProblem): Problem => ({
        ...found,
        node,
        isCritical: found.isCritical === true,
      })
      const { listed, omitted } = collectSafely(source.find)

      const possibleProblems = omitted === null ? source.latestProblems : omitted.map(toProblem)
      for (const problem of possibleProblems) this.#unlistedKeys.add(keyOf(problem))
      source.latestProblems = listed.map(toProblem)
    }
  }

  /** Records which problems have appeared or been resolved since the previous call. */
  recordChanges(status: Pick<Status, 'problems' | 'nodes'>): void {
    const current = [...status.problems.filter(needsEvent), ...this.#list('group')]
    const previous = this.#ongoing
    this.#ongoing = new Map()

    for (const problem of current) {
      const key = keyOf(problem)
      if (this.#ongoing.has(key)) continue

      const ongoing = countOccurrence(problem, previous.get(key))
      this.#ongoing.set(key, ongoing)
      if (ongoing.checks === checksBeforeEvent) this.#record(problem, false)
    }

    for (const [key, ongoing] of previous) {
      const { problem, checks } = ongoing
      if (checks < checksBeforeEvent || this.#ongoing.has(key)) continue

      // We forget an unlisted problem rather than wait for it, because a source can have any number of them.
      if (this.#unlistedKeys.has(key)) continue

      if (mayPersist(problem, status.nodes)) {
        this.#ongoing.set(key, ongoing)
      } else {
        this.#record(problem, true)
      }
    }
    this.#unlistedKeys.clear()
  }

  #record(problem: Problem, isResolved: boolean): void {
    const event = toProblemEvent(problem, isResolved)
    this.#timeline.record({ ...event, facts: { ...event.facts, subject: problem.subject } })
  }

  #list(scope: Source['scope']): Problem[] {
    return this.#sources.filter((source) => source.scope === scope).flatMap((source) => source.latestProblems)
  }
}

/** Selects problems from the status. Non-critical group-wide problems come directly from their sources. */
function needsEvent(problem: Problem): boolean {
  return (problem.node !== null || problem.isCritical) && !hasOwnEvents(problem)
}

/** The key omits the message, which may change while the problem lasts. */
function keyOf({ code, node, subject }: Problem): string {
  return JSON.stringify([code, node, subject])
}

/** Returns whether the nodes' reports leave open that a problem which has left the status still exists. */
function mayPersist(problem: Problem, nodes: readonly NodeReport[]): boolean {
  if (problem.code === 'node-lists') {
    // Unlike the status, this includes the last report of each silent node.
    const lists = nodes.flatMap(({ nodeList }) => nodeList?.join() ?? [])
    return new Set(lists).size > 1
  }

  const report = nodes.find(({ node }) => node === problem.node)
  if (report === undefined) return false
  if (report.state === 'silent') return true

  // The lag of a node is only measured while it is ready.
  if (problem.code === 'lagging') return report.state !== 'ready'
  return report.problems.some((reported) => keyOf({ ...reported, node: report.node }) === keyOf(problem))
}

function countOccurrence(problem: Problem, earlier: OngoingProblem | undefined): OngoingProblem {
  if (earlier === undefined) return { problem, checks: 1 }

  // Keep the wording that went into the timeline, so that the "Resolved" event repeats it.
  const isRecorded = earlier.checks >= checksBeforeEvent
  return { problem: isRecorded ? earlier.problem : problem, checks: earlier.checks + 1 }
}

/** Calls a source. If it throws, the failure is reported as a problem rather than crashing the node. */
function collectSafely(find: FindProblems): Collected {
  try {
    return collectBounded(find)
  } catch (error) {
    // This is normal during an upgrade, when the state does not have the version that the service expects.
    if (error instanceof QuorateError) return { listed: [], omitted: null }

    const message = truncateMessage(`A check for problems has failed: ${reasonOf(error)}`)
    const hint = 'Look for a bug in the function given to addProblems'
    return { listed: [{ code: 'check-failed', message, hint }], omitted: null }
  }
}

/** Returns up to `listedMax` problems, followed by a summary of any others. */
function collectBounded(find: FindProblems): Collected {
  const problems: FoundProblem[] = []
  for (const problem of find()) {
    problems.push({
      ...problem,
      message: truncateMessage(problem.message),
      hint: truncateMessage(problem.hint),
    })
    if (problems.length === listedMax + countedMax) break
  }

  const firstOmitted = problems[listedMax]
  if (firstOmitted === undefined) return { listed: problems, omitted: [] }

  const omittedCount = problems.length - listedMax
  const isComplete = omittedCount < countedMax
  const quantity = isComplete ? omittedCount : `At least ${omittedCount}`
  const summary = {
    code: firstOmitted.code,
    message: `${quantity} more problems of this kind are not listed`,
    hint: 'Fix the listed ones first',
  }
  return {
    listed: [...problems.slice(0, listedMax), summary],
    omitted: isComplete ? problems.slice(listedMax) : null,
  }
}
