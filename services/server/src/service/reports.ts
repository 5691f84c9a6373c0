// The reports that a service gives its operators. An event happens once and goes into the node's timeline,
// while a problem stays in the status for as long as it persists.

import type { GroupEvent, Problem } from '@quorate/client'
import { formatBytes } from '@quorate/client/internal'

/** An event before it is recorded. */
export interface NewEvent extends Pick<GroupEvent, 'kind' | 'level' | 'message'> {
  /** The values in the message, as JSON. Keep them small. */
  readonly facts?: GroupEvent['facts']

  /** The underlying error. Its stack trace appears only in the log. */
  readonly error?: unknown
}

/** A problem as a service reports it. */
export interface FoundProblem extends Pick<Problem, 'code' | 'message' | 'hint'> {
  /**
   * The affected object, such as `{ kind: 'jobs', name: 'backup' }`, which distinguishes problems with the
   * same code. An identity with prefixes only sees a group-wide problem if it may use this name.
   */
  readonly subject?: { readonly kind: string; readonly name: string }

  /** True if the node or the group does not work. `quorate status` then fails. Default: false. */
  readonly isCritical?: boolean
}

/** Returns the current problems. Only the first ten are listed, and up to 100 others are counted. */
export type FindProblems = () => Iterable<FoundProblem>

export interface ProblemOptions {
  /**
   * `group` (the default): the problems follow from the replicated state, so each node finds the same ones.
   * `node`: they concern this node, which reports them to the others.
   */
  readonly scope?: 'group' | 'node'
}

const nearlyFullFraction = 0.9

/**
 * Returns the problem `KIND-full` if a quota is reached, and `KIND-nearly-full` from 90 % on.
 *
 * @param title starts the message, such as `The store`
 */
export function checkQuota(
  kind: string,
  title: string,
  bytes: number,
  bytesMax: number,
  hint: string,
): FoundProblem[] {
  if (bytes < nearlyFullFraction * bytesMax) return []

  const usage = `${formatBytes(bytes)} of ${formatBytes(bytesMax)}`
  if (bytes < bytesMax) {
    return [{ code: `${kind}-nearly-full`, message: `${title} is nearly full, with ${usage}`, hint }]
  }
  return [{ code: `${kind}-full`, message: `${title} is full, with ${usage}`, hint }]
}

/** Another service of the cluster, as one of its nodes describes it. */
export interface OtherGroup {
  /** The node that runs the service. */
  readonly node: number

  readonly group: string

  /** Name of its CLI. */
  readonly cli: string

  /** `majority` or `votequorum`. */
  readonly policy: string

  /** Node ids of its voters. During a change, these are the old and the new ones. */
  readonly voters: readonly number[]
}
