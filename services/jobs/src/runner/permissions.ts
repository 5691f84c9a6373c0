// Decides which jobs this node may run. Any user that Corosync admits can write jobs to the log, so the node
// trusts only its own options. It advertises what they permit as labels, and rechecks each job on arrival.

import type { JobSpec } from '@quorate/client'
import { z } from 'zod'
import { jobFields } from '../machine/job-spec.ts'
import { label, requiredLabels } from '../machine/nodes.ts'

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
  readonly #fixedLabels: readonly string[]

  /** Tags that can come and go at run time, in addition to those from the options. */
  #liveTags: readonly string[] = []

  /** The labels for all live tags that this node has ever had. */
  readonly #seenTagLabels = new Set<string>()

  constructor(nodeid: number, { privileged, kinds, tags = [] }: PermissionOptions) {
    this.#nodeid = nodeid

    const wouldRunAsRoot = privileged === undefined && process.getuid?.() === 0
    const defaultKinds: readonly JobKind[] = wouldRunAsRoot ? ['request', 'handler'] : jobKinds
    const permittedKinds = kinds ?? defaultKinds
    this.permitsCommands = permittedKinds.includes('command')
    this.permitsHandlers = permittedKinds.includes('handler')

    const labels = [label.node(nodeid)]
    if (permittedKinds.includes('request')) labels.push(label.request)
    labels.push(...tags.map(label.tag))
    this.#fixedLabels = labels
  }

  /**
   * Returns this node's labels, except those for handlers, which the runner adds.
   *
   * @param users the users that the launcher can currently run commands as
   */
  labels(users: readonly string[]): readonly string[] {
    const labels = [...this.#fixedLabels]
    if (this.permitsCommands && users.length > 0) labels.push(label.command, ...users.map(label.user))
    labels.push(...this.#liveTags.map(label.tag))
    return labels
  }

  setLiveTags(tags: readonly string[]): void {
    this.#liveTags = tags
    for (const tag of tags) this.#seenTagLabels.add(label.tag(tag))
  }

  /** Returns whether this node currently has the job's tag. Always true for a job without one. */
  hasTag({ tag }: JobSpec): boolean {
    return tag === undefined || this.labels([]).includes(label.tag(tag))
  }

  /**
   * Validates a spec from the log, checks that this node permits it, and returns it in parsed form.
   *
   * @param target the only node that may run the job, or `null`
   * @throws {Error} if the spec is invalid or not permitted
   */
  check(untrustedSpec: unknown, target: number | null): JobSpec {
    // Unlike `jobSpec`, `jobFields` accepts contradictory fields, which do no harm here. It also accepts a
    // cron expression without a future time, because such a job can still be started manually.
    const { data: spec, error } = jobFields.safeParse(untrustedSpec)
    if (spec === undefined) throw new Error(`The job is not valid: ${z.prettifyError(error)}`)

    const permitted = this.#permittedLabels(spec)
    const denied = requiredLabels(spec, target).filter((required) => !permitted.includes(required))
    if (denied.length > 0) {
      throw new Error(
        `The configuration of node ${this.#nodeid} does not permit this job: ${denied.join(', ')}`,
      )
    }

    return spec
  }

  #permittedLabels(spec: JobSpec): string[] {
    // Any user and any former live tag pass here, because the launcher and `hasTag` check them later.
    const labels = [...this.labels([spec.user ?? '']), ...this.#seenTagLabels]
    if (this.permitsHandlers && spec.handler !== undefined) labels.push(label.handler(spec.handler))
    return labels
  }
}
