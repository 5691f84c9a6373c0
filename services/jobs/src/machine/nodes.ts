// Tracks the nodes and their labels. A label is a string that names something a node can do, and the group
// assigns an attempt only to a node that has all the labels that the job requires. Labels grant no
// permissions, because each node checks its own configuration before it runs anything.

import type { JobSpec } from '@quorate/client'
import type { Context, MembershipChange } from '@quorate/core'
import { needsUser } from './job-spec.ts'
import { policyOf } from './policy.ts'
import { reject } from './rejections.ts'
import type { Draft, JobNode, ReadonlyJobsState } from './state.ts'

/** The labels that nodes can offer and jobs can require. */
export const label = {
  command: 'command',
  request: 'request',
  user: (name: string) => `user ${name}`,
  handler: (name: string) => `handler ${name}`,
  tag: (name: string) => `tag ${name}`,
  node: (nodeid: number) => `node ${nodeid}`,
}

/** Maximum number of labels per node. */
export const labelsMax = 200

const labelLengthMax = 200
const hostNameLengthMax = 255

/** Returns the labels that a node needs to run a job. With a `target`, only that node qualifies. */
export function requiredLabels(spec: JobSpec, target: number | null = null): string[] {
  const { user, request, handler, tag } = spec
  const labels = []

  if (needsUser(spec)) labels.push(label.command)
  if (user !== undefined) labels.push(label.user(user))
  if (request !== undefined) labels.push(label.request)
  if (handler !== undefined) labels.push(label.handler(handler))
  if (tag !== undefined) labels.push(label.tag(tag))
  if (target !== null) labels.push(label.node(target))

  return labels
}

/** Returns whether a node is currently a member of the group. */
export const isPresent = ({ leftAt }: JobNode): boolean => leftAt === null

/** Returns the ids of the nodes that can run a job. By default, only current members are considered. */
export function findCapableNodes(
  { nodes }: Pick<ReadonlyJobsState, 'nodes'>,
  spec: JobSpec,
  isCandidate: (node: JobNode) => boolean = isPresent,
): number[] {
  const labels = requiredLabels(spec)

  return [...nodes]
    .filter(([, node]) => isCandidate(node) && labels.every((required) => node.labels.includes(required)))
    .map(([, node]) => node.nodeid)
}

/**
 * Returns the ids of the nodes that get a run of a job with `nodes: every`. A node that drained before it
 * left, for example for an upgrade, is expected back, and keeps getting runs for as long as a run would wait
 * for it.
 */
export function findTargets(state: Draft, spec: JobSpec, { now, isDraining }: Context): number[] {
  const { startWithinMs } = policyOf(spec)

  return findCapableNodes(state, spec, ({ nodeid, leftAt }) => {
    if (leftAt === null) return true
    return isDraining(nodeid) && now - leftAt < startWithinMs
  })
}

/** @throws {Rejection} `invalid` if there are too many labels, or one of them is too long */
export function checkLabels(labels: readonly string[]): void {
  const areValid = labels.every((value) => typeof value === 'string' && value.length <= labelLengthMax)
  if (labels.length > labelsMax || !areValid) {
    reject('invalid', `At most ${labelsMax} labels of up to ${labelLengthMax} characters are allowed`)
  }
}

/** Replaces the labels and the host name of the node that submitted the command. */
export function announce(
  state: Draft,
  { labels, host, groupId }: Pick<JobNode, 'labels' | 'host'> & { readonly groupId?: number | null },
  { origin, allowGrowth }: Context,
): void {
  allowGrowth()
  checkLabels(labels)

  // The first announcement binds the jobs to its group. After that, only `resumeRestored` can rebind them.
  if (typeof groupId === 'number') state.groupId ??= groupId

  if (origin !== null) {
    state.nodes.set(`${origin.nodeid}`, {
      nodeid: origin.nodeid,
      host: `${host}`.slice(0, hostNameLengthMax),
      labels: [...labels],
      leftAt: null,
    })
  }
}

/**
 * Lets a group that was restored from a backup, and therefore has a new id, run the jobs. Returns false if
 * they were not on hold.
 */
export function resumeRestored(state: Draft, groupId: number | null): boolean {
  if (typeof groupId !== 'number') return false
  if (state.groupId === null || state.groupId === groupId) return false

  state.groupId = groupId
  return true
}

/** Records which of the known nodes have left the group or rejoined it. */
export function recordMembership({ nodes }: Draft, { members }: MembershipChange, { now }: Context): void {
  for (const [key, node] of nodes) {
    const isMember = members.some(({ nodeid }) => nodeid === node.nodeid)
    if (isMember === isPresent(node)) continue

    nodes.set(key, { ...node, leftAt: isMember ? null : now })
  }
}
