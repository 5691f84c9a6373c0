// Decides which jobs this node may run. Every user whom Corosync admits can write jobs to the log. So this
// node runs a job only if its own options permit the job.

import type { JobSpec } from '@quorate/client'
import { z } from 'zod'
import { jobFields } from '../machine/job-spec.ts'
import { label, labelsOf } from '../machine/nodes.ts'

export const jobKinds = ['command', 'request', 'handler'] as const
export type JobKind = (typeof jobKinds)[number]

export interface PermissionOptions {
  /**
   * Socket of the privileged process, which then runs all commands, as the users that root has listed.
   * Default: commands run as the user of this process.
   */
  readonly privileged?: string | undefined
  /** Kinds of jobs that this node runs. Default: all, except for commands if they would run as root. */
  readonly kinds?: readonly JobKind[] | undefined
  /** Tags of this node, which jobs can require. Default: none. */
  readonly tags?: readonly string[] | undefined
}

export class Permissions {
  readonly permitsHandlers: boolean
  readonly permitsCommands: boolean
  readonly #nodeid: number
  /** Labels that never change. */
  readonly #labels: readonly string[]
  #liveTags: readonly string[] = []
  /** Labels of all tags that have ever been live. */
  readonly #formerLabels = new Set<string>()

  constructor(nodeid: number, { privileged, kinds, tags = [] }: PermissionOptions) {
    const wouldBeRoot = privileged === undefined && process.getuid?.() === 0
    this.#nodeid = nodeid
    this.permitsCommands = kinds?.includes('command') ?? !wouldBeRoot
    this.permitsHandlers = kinds?.includes('handler') ?? true
    this.#labels = [
      label.node(nodeid),
      ...((kinds?.includes('request') ?? true) ? [label.request] : []),
      ...tags.map(label.tag),
    ]
  }

  /**
   * Returns the labels of this node while its launcher has these users. The runner adds one for each handler.
   */
  labels(users: readonly string[]): readonly string[] {
    const runsCommands = this.permitsCommands && users.length > 0
    const commands = runsCommands ? [label.command, ...users.map(label.user)] : []
    return [...this.#labels, ...commands, ...this.#liveTags.map(label.tag)]
  }

  /** Replaces the tags that this node has besides those of its options. */
  setLiveTags(tags: readonly string[]): void {
    this.#liveTags = tags
    for (const tag of tags) this.#formerLabels.add(label.tag(tag))
  }

  /** Returns whether this node has the tag at present, or the job needs none. */
  hasTag({ tag }: JobSpec): boolean {
    return tag === undefined || this.labels([]).includes(label.tag(tag))
  }

  /**
   * Checks a job from the log. Its user is checked later, by the launcher, and a tag that comes and goes by
   * `hasTag`.
   *
   * @param target the only node that may run it, or `null`
   * @throws {Error} it is not valid, or this node does not permit it
   */
  check(given: unknown, target: number | null): JobSpec {
    // Unlike `jobSpec`, `jobFields` accepts contradictory fields, which do no harm here. It also accepts a
    // cron expression without a future time, because such a job can still run by hand.
    const { data: spec, error } = jobFields.safeParse(given)
    if (spec === undefined) throw new Error(`The job is not valid: ${z.prettifyError(error)}`)
    const labels = [...this.labels([spec.user ?? '']), ...this.#formerLabels]
    const isPermitted = (needed: string): boolean =>
      labels.includes(needed) || (this.permitsHandlers && needed === label.handler(`${spec.handler}`))
    const rejected = labelsOf(spec, target).filter((needed) => !isPermitted(needed))
    if (rejected.length === 0) return spec
    throw new Error(
      `The configuration of node ${this.#nodeid} does not permit this job: ${rejected.join(', ')}`,
    )
  }
}
