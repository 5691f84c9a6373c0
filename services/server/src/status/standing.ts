// Problems of a node and its group, in words for operators.

import type { NodeReport, Standing, Status } from '@quorate/client'
import type { ReplicaStatus } from '@quorate/core'
import { whyNot } from '../operator-messages.ts'

const problem = (code: string, message: string): Standing => ({ ok: false, code, message })

const fine = (message: string): Standing => ({ ok: true, code: 'ok', message })

/** A disk or a node that lags by more than this is too slow. */
export const lagMs = 5_000

const lagText = `${lagMs / 1000} s`

/**
 * Says what is wrong with this node.
 *
 * @param appliedBefore index of the last entry that this node had applied `lagMs` ago
 */
export function standingOfNode(status: ReplicaStatus, appliedBefore: number): Standing {
  const { stored, primary, ended, divergences, slowConsumers } = status
  if (ended === null && stored !== null && stored.last < appliedBefore)
    return problem(
      'slow-disk',
      `The disk lags by ${status.applied - stored.last} entries, and by more than ${lagText}. Check the disk, and what else uses it`,
    )
  if (!primary || ended !== null) return problem(...whyNot(status))
  const [consumer] = slowConsumers
  if (consumer !== undefined)
    return problem(
      'slow-consumer',
      `Process ${consumer.pid} (${consumer.name}) does not read its messages, which fill the RAM of this node. End it`,
    )
  if (divergences > 0)
    return problem(
      'diverged',
      `The state has differed from that of the majority, and was replaced. Number of times since the service started: ${divergences}. Look for a bug in the program, and restart the service`,
    )
  return fine('This node is part of a majority')
}

/**
 * Describes the group's worst problem, as far as this node knows.
 *
 * @param appliedBefore index of the last entry that this node had applied `lagMs` ago
 */
export function standingOfGroup(
  { node, nodes, ring }: Pick<Status, 'node' | 'nodes' | 'ring'>,
  appliedBefore: number,
): Standing {
  const isReady = ({ state }: NodeReport): boolean => state === 'ready'
  const own = nodes.find((each) => each.node === node)
  if (own !== undefined && !isReady(own)) return own.standing
  const silent = nodes.find(({ role, state }) => role === 'voter' && state === 'silent')
  if (silent !== undefined) return problem('silent', describeSilence(silent, ring?.nodeids ?? []))
  const heard = nodes.filter(({ state }) => state !== 'silent')
  const troubled = heard.find((each) => !isReady(each)) ?? heard.find(({ standing }) => !standing.ok)
  if (troubled !== undefined) {
    const { code, message } = troubled.standing
    return problem(code, `Node ${troubled.node}: ${message}`)
  }
  const late = heard.find(({ applied }) => applied < appliedBefore)
  if (late !== undefined)
    return problem(
      'lagging',
      `Node ${late.node} lags by more than ${lagText}. Check its processor and its network`,
    )
  const [first, ...others] = heard.filter(({ nodeList }) => nodeList !== null)
  const differing = others.find(({ nodeList }) => `${nodeList}` !== `${first?.nodeList}`)
  if (first !== undefined && differing !== undefined)
    return problem(
      'node-lists',
      `The node lists differ: ${describeList(first)}, and ${describeList(differing)}. Make corosync.conf equal on all hosts, and run "corosync-cfgtool -R"`,
    )
  const draining = heard.filter(({ drain }) => drain !== null).map(({ node }) => node)
  if (draining.length === heard.length)
    return problem('drained', 'All nodes are drained, so no work is done. Run "quorate node resume NODE"')
  const note = draining.length === 0 ? '' : `. No new work goes to node ${draining.join(' or ')}`
  return fine(`${heard.length < nodes.length ? 'All voters' : 'All nodes'} are ready${note}`)
}

const describeList = ({ node, nodeList }: NodeReport): string => `node ${node} lists ${nodeList?.join(', ')}`

function describeSilence({ node, heardMs }: NodeReport, ring: readonly number[]): string {
  const since =
    heardMs === null
      ? 'has not reported yet'
      : `has not reported for ${Math.max(1, Math.round(heardMs / 1000))} s`
  const remedy = ring.includes(node)
    ? 'Corosync runs there, so start or restart the service'
    : 'Start the node and its Corosync, or restore the network to it'
  return `Node ${node} ${since}. ${remedy}`
}
