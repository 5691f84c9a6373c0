// Diagnoses the group from its nodes' reports, and condenses the result into the group's standing: one line
// that says whether all is well, or else names the worst problem.
//
// One fault often has many symptoms, so causes are listed before their effects, and symptoms that add nothing
// are left out. A node is silent if its reports have stopped arriving, and the ring is stalled if Corosync
// delivers no reports at all.
//
// Each report has the problems that its node finds in itself: those of its replica, and those from problems.ts.

import { isDeepStrictEqual } from 'node:util'
import type { NodeReport, Problem, Standing, Status } from '@quorate/client'
import { formatRoughDuration } from '@quorate/client/base'
import { describeNodes, type Finding, lagMsMax } from '@quorate/core/internal'
import { formatExplanation } from '@quorate/util'
import { cliName } from '../../service/cli-name.ts'
import { isReplaced, mayShareHistory } from './histories.ts'
import { mtuHint } from './links.ts'
import { mentionQdevice } from './qdevice.ts'

/** Every node reports once a second, so the ring is stalled if Corosync delivers none for this long. */
export const stalledAfterMs = 2_000

/** The codes with which a node can explain an outage that is really caused by unreadable messages. */
const misdiagnosedCodes = new Set(['no-quorum', 'bootstrap', 'cut-off', 'ambiguous', 'lost-data'])

/** This node's own measurements, which complement the reports. */
interface Observations {
  /** Index of the last entry that this node had applied `lagMsMax` ago. */
  readonly appliedBefore: number

  /** Time for which Corosync has delivered nothing. */
  readonly quietMs: number

  /** Time that Corosync needs to exclude a dead host; 0 if unknown. */
  readonly failureDetectionMs: number

  /** The nodes to which this host's Corosync has no link. */
  readonly unreachable: readonly number[]

  /** The reason why new rings keep forming; `null` if the ring is stable. */
  readonly instability: Finding | null

  /** The nodes whose messages this build cannot read. They are running, even if their reports are unreadable. */
  readonly unreadable: readonly number[]
}

type Group = Pick<Status, 'node' | 'nodes' | 'ring'>

/** Returns the problems of all nodes as far as this node knows them, worst first. */
export function findGroupProblems(group: Group, observations: Observations): Problem[] {
  const problems = [...findOutages(group, observations), ...findProblemsInReports(group, observations)]
  return problems.sort(worstFirst)
}

/** Yields the reasons why this node is unavailable or has lost touch with other nodes. */
function* findOutages(group: Group, observations: Observations): Iterable<Problem> {
  const { nodes, ring } = group
  const { instability, quietMs } = observations
  const ringMembers = ring?.nodeids ?? []

  // An unstable ring comes first, because it also explains a lost majority.
  if (instability !== null) yield criticalForGroup(instability)

  const self = findOwnReport(group)
  const isSelfBlocked = self !== undefined && isBlocked(self)
  if (isSelfBlocked) yield* self.problems

  // While the ring is unstable or stalled, every node seems silent, so none of them is blamed.
  if (instability !== null) return
  if (ring !== null && quietMs > stalledAfterMs) {
    yield mentionQdevice(describeStall(observations, ringMembers))
    return
  }

  // If this node has no majority, its own problem already names the missing voters.
  if (isSelfBlocked) return

  for (const report of nodes) {
    if (observations.unreadable.includes(report.node)) continue
    if (report.role === 'voter' && report.state === 'silent') yield describeSilence(report, ringMembers)
  }
}

/** Yields the problems that the nodes report themselves, and those found by comparing their reports. */
function* findProblemsInReports(group: Group, { appliedBefore }: Observations): Iterable<Problem> {
  const reporting = group.nodes.filter(({ state }) => state !== 'silent')
  const blocked = reporting.filter(isBlocked)
  const working = reporting.filter((report) => !isBlocked(report))

  // If this node is blocked, it has already listed its problems, which other blocked nodes often just repeat.
  const self = findOwnReport(group)
  const listed = self !== undefined && isBlocked(self) ? self.problems : []
  const isNew = ({ code }: Problem): boolean => !listed.some((problem) => problem.code === code)

  const comparable = working.filter(
    (report) => self !== undefined && !isReplaced(self) && mayShareHistory(report, self),
  )

  yield* blocked.flatMap(attributeProblems).filter(isNew)
  yield* working.flatMap(attributeProblems)
  yield* comparable.filter(({ applied }) => applied < appliedBefore).map(describeLag)
  yield* findNodeListMismatch(reporting)

  if (reporting.every(({ drain }) => drain !== null)) {
    yield criticalForGroup({
      code: 'drained',
      message: 'All nodes are drained, so no work is done',
      hint: `Run "${cliName()} node resume NODE"`,
    })
  }
}

/**
 * Removes the misdiagnosis from the report of a node whose messages this build cannot read. That node probably
 * cannot read ours either, and an older build then takes us for missing, and advises a recovery.
 */
export function dropMisdiagnosis(problems: readonly Problem[]): Problem[] {
  return problems.filter(({ code }) => !misdiagnosedCodes.has(code))
}

/** A comparator that moves critical problems to the front, and otherwise preserves their order. */
export function worstFirst(a: Problem, b: Problem): number {
  return Number(b.isCritical) - Number(a.isCritical)
}

/** Returns the group's standing, which names the first critical problem, or else counts the minor ones. */
export function summarize(problems: readonly Problem[], nodes: readonly NodeReport[]): Standing {
  const worst = problems.find(({ isCritical }) => isCritical)
  if (worst !== undefined) return { ok: false, code: worst.code, message: formatExplanation(worst) }

  // A silent voter would have been a critical problem, so any silent nodes at this point have no vote.
  const reporting = nodes.filter(({ state }) => state !== 'silent')
  let message = reporting.length < nodes.length ? 'All voters are ready' : 'All nodes are ready'
  if (reporting.some(({ availability }) => availability === 'agreeing')) {
    message = 'The nodes are agreeing on how to continue'
  }

  if (problems.length === 1) message += ', but 1 problem needs attention'
  if (problems.length > 1) message += `, but ${problems.length} problems need attention`

  const draining = reporting.filter(({ drain }) => drain !== null).map(({ node }) => node)
  if (draining.length > 0) message += `. No new work goes to node ${draining.join(' or ')}`

  return { ok: true, code: 'ok', message }
}

/** A node that is only between two epochs has no problem that could explain the state of the others. */
function isBlocked({ state, availability }: NodeReport): boolean {
  return state !== 'ready' && availability !== 'agreeing'
}

function findOwnReport(group: Group): NodeReport | undefined {
  return group.nodes.find(({ node }) => node === group.node)
}

/** Returns the problems in a report, each marked with the node that reported it. */
function attributeProblems({ node, problems }: NodeReport): Problem[] {
  return problems.map((problem) => ({ ...problem, node, message: `Node ${node}: ${problem.message}` }))
}

function describeStall(
  { quietMs, failureDetectionMs, unreachable }: Observations,
  ringMembers: readonly number[],
): Problem {
  let message = `Corosync has delivered nothing for ${formatRoughDuration(quietMs)}, so a host has probably died or was cut off`
  const suspects = unreachable.filter((node) => ringMembers.includes(node))
  if (suspects.length > 0) message += `: there is no link to ${describeNodes(suspects)}`

  let hint = 'Wait until Corosync has excluded the host'
  if (failureDetectionMs !== 0) hint += `, which takes up to ${formatRoughDuration(failureDetectionMs)}`
  hint += `. If this lasts, run "${cliName()} status" on each host. ${mtuHint}`

  return criticalForGroup({ code: 'ring-stalled', message, hint })
}

function describeSilence({ node, heardMs }: NodeReport, ringMembers: readonly number[]): Problem {
  const message =
    heardMs === null
      ? `Node ${node} has not reported yet`
      : `Node ${node} has not reported for ${formatRoughDuration(heardMs)}`

  const hint = ringMembers.includes(node)
    ? 'Corosync runs there, so start or restart the service'
    : 'Start the node and its Corosync, or restore the network to it'

  return { code: 'silent', message, hint, node, isCritical: true }
}

function describeLag({ node }: NodeReport): Problem {
  return {
    code: 'lagging',
    message: `Node ${node} lags by more than ${formatRoughDuration(lagMsMax)}`,
    hint: `Check its CPU and its network. ${mtuHint}`,
    node,
    isCritical: true,
  }
}

function* findNodeListMismatch(reports: readonly NodeReport[]): Iterable<Problem> {
  const [first, ...others] = reports.filter(({ nodeList }) => nodeList !== null)
  if (first === undefined) return

  const differing = others.find(({ nodeList }) => !isDeepStrictEqual(nodeList, first.nodeList))
  if (differing === undefined) return

  yield criticalForGroup({
    code: 'node-lists',
    message: `The node lists differ: ${describeNodeList(first)}, and ${describeNodeList(differing)}`,
    hint: 'Make corosync.conf equal on all hosts, and run "corosync-cfgtool -R"',
  })
}

function describeNodeList({ node, nodeList }: NodeReport): string {
  return `node ${node} lists ${nodeList?.join(', ')}`
}

function criticalForGroup(finding: Finding): Problem {
  return { ...finding, node: null, isCritical: true }
}
