// Compares the histories of the nodes, and advises the operator if a recovery has split them.
//
// A recovery starts a new history, and *replaces* the nodes of the old one as soon as they hear of it (R5.60).
// Either side may have confirmed writes that the other lacks, and the recovered node may be gone again. No
// node can judge that from its own status, so the advice is derived here, from the reports of all nodes.

import type { NodeReport, Problem } from '@quorate/client'
import { describeNodes } from '@quorate/core/internal'
import { cliName } from '../../service/cli-name.ts'

/** The codes with which a node reports that voters are missing, although they may only have been replaced. */
const missingVoterCodes = new Set(['no-quorum', 'bootstrap', 'cut-off'])

type History = Pick<NodeReport, 'groupId' | 'recoveredMs'>

/** Whether the log indexes of two nodes are comparable. An empty node names no group. */
export function mayShareHistory(a: History, b: History): boolean {
  if (a.groupId === null || b.groupId === null) return true
  return a.groupId === b.groupId && a.recoveredMs === b.recoveredMs
}

export const isReplaced = ({ problems }: NodeReport): boolean =>
  problems.some(({ code }) => code === 'replaced')

const isReporting = ({ state }: NodeReport): boolean => state !== 'silent'

export const lastEntryOf = ({ stored, applied }: NodeReport): number => Math.max(stored ?? 0, applied)

/** Returns the node with a data directory that has applied the most, or else has stored the most. */
export function findMostData(reports: readonly NodeReport[]): NodeReport | undefined {
  const recoverable = reports.filter(({ stored }) => stored !== null)
  return recoverable.toSorted((a, b) => b.applied - a.applied || lastEntryOf(b) - lastEntryOf(a))[0]
}

/** Returns the command that continues the history of a replaced node, as a clause for a hint. */
export function adviseKeeping({ node }: NodeReport): string {
  return `run "${cliName()} recover --unchecked --yes" on the host of node ${node}`
}

/** Rewrites the problems of replaced nodes, and of the nodes that wait for them. */
export function explainRecoveries(nodes: readonly NodeReport[]): readonly NodeReport[] {
  if (!nodes.filter(isReporting).some(isReplaced)) return nodes

  return nodes.map((report) => ({
    ...report,
    problems: report.problems.map((problem) => explainProblem(problem, report, nodes)),
  }))
}

function explainProblem(problem: Problem, report: NodeReport, nodes: readonly NodeReport[]): Problem {
  if (problem.code === 'replaced') {
    const sides = findSides(report, nodes)
    const message = `The group was recovered on another node. ${describeSizes(sides)}`
    return { ...problem, message, hint: advise(report, sides) }
  }

  const replaced = nodes
    .filter(isReporting)
    .filter((other) => isReplaced(other) && mayShareHistory(report, other))
  const [first] = replaced
  if (!missingVoterCodes.has(problem.code) || first === undefined) return problem

  // Beside the recovered group, an empty node waits for that group's voters, and an old node is about to retire.
  const sides = findSides(first, nodes)
  if (sides.recovered !== undefined) return problem

  const subject = `${describeNodes(replaced.map(({ node }) => node))} ${replaced.length === 1 ? 'is' : 'are'}`
  const message = `Nothing can be committed here: ${subject} running, but out of service, because the group was recovered on another node. ${describeSizes(sides)}`
  return { ...problem, message, hint: advise(first, sides) }
}

/** The best node of each history. */
interface Sides {
  readonly old: NodeReport

  /** A ready node if there is one; `undefined` if no node of a later history reports. */
  readonly recovered: NodeReport | undefined

  /** The other nodes that may have confirmed writes which `old` lacks, because their log is longer or unknown. */
  readonly doubtful: readonly NodeReport[]
}

function findSides(replaced: NodeReport, nodes: readonly NodeReport[]): Sides {
  const reporting = nodes.filter(isReporting)
  const later = reporting.filter((other) => isLater(other, replaced))
  const ready = later.filter(({ state }) => state === 'ready')
  const old = reporting.filter((other) => !later.includes(other) && mayShareHistory(other, replaced))

  const best = findMostData(old) ?? replaced
  const longer = old.filter((other) => lastEntryOf(other) > lastEntryOf(best))
  const silent = nodes.filter((other) => !isReporting(other) && mayShareHistory(other, replaced))

  return {
    old: best,
    recovered: findMostData(ready) ?? ready[0] ?? later[0],
    doubtful: [...longer, ...silent],
  }
}

function isLater(other: NodeReport, replaced: NodeReport): boolean {
  return other.groupId === replaced.groupId && (other.recoveredMs ?? 0) > (replaced.recoveredMs ?? 0)
}

function describeSizes({ old, recovered }: Sides): string {
  const oldSize = `The old group has ${lastEntryOf(old)} entries on node ${old.node}`
  if (recovered === undefined) return `${oldSize}, and no node of the recovered group reports`

  return `${oldSize}, and the recovered group has ${lastEntryOf(recovered)} on node ${recovered.node}`
}

/** `--unchecked` skips the warnings of `recover`, so the hint has to give them. */
function describeDoubts({ old, doubtful }: Sides): string {
  if (doubtful.length === 0) return ''

  const reasons = doubtful.map((report) =>
    isReporting(report)
      ? `node ${report.node} has stored ${lastEntryOf(report)} entries`
      : `node ${report.node} does not report`,
  )
  return (
    `. Node ${old.node} may lack confirmed writes of the old group, because ${reasons.join(', and ')}. ` +
    'Start all nodes that you still have first, and compare their data (see "Find the newest data" in docs/operate/backups.md)'
  )
}

function advise(replaced: NodeReport, sides: Sides): string {
  const { old, recovered } = sides
  const keepOld = `${adviseKeeping(old)}${describeDoubts(sides)}`

  if (recovered?.state === 'ready') {
    return (
      'Choose a side, because the writes that only the other side has are lost. ' +
      `To keep the recovered group, run "${cliName()} reset --yes" on the host of node ${replaced.node}. ` +
      `To keep the old group instead, ${keepOld}`
    )
  }

  const repair =
    recovered === undefined
      ? 'start the recovered node, or restore the network to it'
      : `follow the status on node ${recovered.node} until it is ready`
  return (
    `Keep all data for now, and ${repair}. ` +
    `Only to give up the recovered group and all its writes, ${keepOld}`
  )
}
