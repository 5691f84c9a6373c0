// Labels decide which nodes can run a job. The group assigns an attempt only to a node that has all labels
// that the job needs. Labels grant no permissions: each node checks its own configuration before it runs
// anything.

import type { JobSpec } from '@quorate/client'
import type { Context, MembershipChange } from '@quorate/core'
import { needsUser } from './job-spec.ts'
import { policyOf } from './policy.ts'
import { reject } from './rejections.ts'
import type { Draft, JobNode, ReadonlyJobsState } from './state.ts'

/** Labels that a node can have, and a job can need. */
export const label = {
  command: 'command',
  request: 'request',
  user: (name: string) => `user ${name}`,
  handler: (name: string) => `handler ${name}`,
  tag: (name: string) => `tag ${name}`,
  node: (nodeid: number) => `node ${nodeid}`,
}

/** Maximum number of labels of a node. */
export const labelsMax = 200
const labelLengthMax = 200

/** Returns the labels that a node needs to run a job. */
export function labelsOf(spec: JobSpec, target: number | null = null): string[] {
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

export const isPresent = ({ leftAt }: JobNode): boolean => leftAt === null

/** Returns the ids of the nodes that can run a job. By default, only present nodes count. */
export function nodesFor(
  { nodes }: Pick<ReadonlyJobsState, 'nodes'>,
  spec: JobSpec,
  counts: (node: JobNode) => boolean = isPresent,
): number[] {
  const needed = labelsOf(spec)
  return [...nodes]
    .filter(([, node]) => counts(node) && needed.every((each) => node.labels.includes(each)))
    .map(([, { nodeid }]) => nodeid)
}

/**
 * Returns the ids of the nodes that get a run of a job with `nodes: every`. A node that drained before it
 * left is expected back, as after an upgrade. It still gets runs for as long as one of them would wait for
 * it.
 */
export function targetsFor(state: Draft, spec: JobSpec, { now, isDraining }: Context): number[] {
  const { beginWithinMs } = policyOf(spec)
  const counts = ({ nodeid, leftAt }: JobNode): boolean =>
    leftAt === null || (isDraining(nodeid) && now - leftAt < beginWithinMs)
  return nodesFor(state, spec, counts)
}

/** @throws {Rejection} `invalid`: there are too many labels, or one is too long */
export function checkLabels(labels: readonly string[]): void {
  const areLabels = labels.every((each) => typeof each === 'string' && each.length <= labelLengthMax)
  if (labels.length > labelsMax || !areLabels) {
    reject('invalid', `At most ${labelsMax} labels of up to ${labelLengthMax} characters are allowed`)
  }
}

/** Replaces the labels and the host name of the node that submits the command. */
export function announce(
  state: Draft,
  { labels, host, groupId }: Pick<JobNode, 'labels' | 'host'> & { readonly groupId?: number | null },
  { origin, allowGrowth }: Context,
): void {
  allowGrowth()
  checkLabels(labels)
  if (typeof groupId === 'number') state.groupId ??= groupId
  if (origin !== null) {
    state.nodes.set(`${origin.nodeid}`, {
      nodeid: origin.nodeid,
      host: `${host}`.slice(0, 255),
      labels: [...labels],
      leftAt: null,
    })
  }
}

/** Lets the group with this id run the jobs. Returns false if it already may. */
export function resumeRestored(state: Draft, groupId: number | null): boolean {
  if (typeof groupId !== 'number' || groupId === (state.groupId ?? groupId)) return false
  state.groupId = groupId
  return true
}

export function noteMembers({ nodes }: Draft, { members }: MembershipChange, { now }: Context): void {
  for (const [key, node] of nodes) {
    const isMember = members.some(({ nodeid }) => nodeid === node.nodeid)
    if (isMember !== isPresent(node)) nodes.set(key, { ...node, leftAt: isMember ? null : now })
  }
}
