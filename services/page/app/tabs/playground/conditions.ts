// Describes the condition of the playground's nodes and of their group, and tells the user how to repair it.

import type { PlaygroundNode } from '../../../src/playground.ts'

export interface Condition {
  readonly level: 'good' | 'warn' | 'bad'
  readonly text: string
}

export function describeNode({ process, isIsolated, report }: PlaygroundNode): Condition {
  if (report === null) {
    if (process === 'starting') return { level: 'warn', text: process }
    return { level: 'bad', text: process === 'running' ? 'exited' : process }
  }

  if (isIsolated) return { level: 'bad', text: 'isolated' }
  if (report.transfer !== null) return { level: 'warn', text: 'catching up' }
  if (report.isPrimary) return { level: 'good', text: 'in the majority' }
  return report.isBlocked ? { level: 'bad', text: 'no majority' } : { level: 'warn', text: 'in a round' }
}

export function describeGroup(members: readonly PlaygroundNode[]): Condition {
  const connected = members.filter(({ report, isIsolated }) => report !== null && !isIsolated)
  const serving = connected.filter(({ report }) => report?.isPrimary)
  const repairs = members.flatMap(listRepairs)

  if (serving.length === members.length) {
    return { level: 'good', text: 'All three nodes commit writes. Any two of them are a majority.' }
  }

  if (serving.length > 1) {
    const majority = `Nodes ${serving.map(({ node }) => node).join(' and ')} are a majority, and commit writes.`
    const isolated = members.find(({ report, isIsolated }) => report !== null && isIsolated)
    const suggestion = isolated
      ? [`If node ${isolated.node} did so too, the logs would differ. Try a write there.`]
      : repairs
    return { level: 'warn', text: [majority, ...suggestion].join(' ') }
  }

  if (connected.length < 2) {
    const cause = 'No two nodes reach each other, so no write can be committed.'
    return { level: 'bad', text: [cause, ...repairs].join(' ') }
  }

  const empty = connected.find(({ report }) => report?.isBlocked && report.isEmpty)
  if (empty !== undefined && repairs.length > 0) {
    const cause =
      `Node ${empty.node} has lost its disk, so it cannot vote: ` +
      'the missing node may have the only copy of a write.'
    return { level: 'bad', text: [cause, ...repairs].join(' ') }
  }

  return { level: 'warn', text: 'The nodes are choosing one log to continue with. Writes wait until then.' }
}

/** Returns a sentence for each button that the user has to press to bring a node back. */
function listRepairs({ node, process, isIsolated }: PlaygroundNode): string[] {
  const repairs: string[] = []
  if (process === 'crashed' || process === 'wiped') repairs.push(`Restart node ${node}.`)
  if (isIsolated) repairs.push(`Reconnect node ${node}.`)
  return repairs
}
