// The problems that every node and group can have, in words for operators. problems.ts has those of services.

import type { NodeReport, Problem, Standing, Status } from '@quorate/client'
import type { ReplicaStatus } from '@quorate/core'
import { cliName } from '../../service/cli-name.ts'
import { mtuHint } from './links.ts'
import {
  describeFinding,
  explainObstacle,
  explainOutage,
  type Finding,
  nameNodes,
} from './operator-messages.ts'

/** A disk or a node that lags by more than this is too slow. */
export const lagMs = 5_000

const diskHint = 'Check the disk, and what else uses it'

const lagText = `${lagMs / 1000} s`

/** Each node sends a report each second. If Corosync delivers none for this long, its ring is stalled. */
export const stalledMs = 2_000

const critical = (node: number | null, finding: Finding): Problem => ({ ...finding, node, isCritical: true })

const formatSeconds = (ms: number): string => `${Math.max(1, Math.round(ms / 1000))} s`

/** Yields the problems of this node, the worst first. */
export function* findNodeProblems(status: ReplicaStatus): Iterable<Problem> {
  const { self, stored, primary, ended, divergences, slowConsumers, hasWrongClock } = status
  const own = (code: string, message: string, hint: string): Problem =>
    critical(self.nodeid, { code, message, hint })
  if (ended === null && stored !== null && stored.waitingMs > lagMs) {
    yield own('slow-disk', `A write has waited for the disk for ${formatSeconds(stored.waitingMs)}`, diskHint)
  }
  if (!primary || ended !== null) yield critical(self.nodeid, explainOutage(status))
  else if (status.conflict !== null) {
    yield critical(self.nodeid, explainObstacle(status.conflict, 'This node serves one of several histories'))
  }
  for (const { pid, name } of slowConsumers.slice(0, 1)) {
    yield own(
      'slow-consumer',
      `Process ${pid} (${name}) does not read its messages, which fill the RAM of this node`,
      'Stop it',
    )
  }
  if (divergences > 0) {
    yield own(
      'diverged',
      `The state has differed from that of the majority, and was replaced. Number of times since the service started: ${divergences}`,
      'Look for a bug in the application, and restart the service',
    )
  }
  if (status.hasDisputedClock) {
    yield {
      ...own(
        'clocks-disagree',
        "The voters' clocks differ by a minute or more, and too few agree to tell which is right",
        'Check the clocks of all hosts, and synchronize them with NTP',
      ),
      isCritical: false,
    }
  }
  if (!hasWrongClock) return
  const hint = 'Synchronize it with NTP. If it is right, correct the clocks of the other hosts'
  yield {
    ...own('wrong-clock', "The clock of this host differs from the group's time by a minute or more", hint),
    isCritical: false,
  }
}

/** A disk is slow from this duration of a write on, and a process from this usual delay of its checks. */
const slowWriteMs = 500
const slowProcessMs = 200
/** The usual delay is the median of this many checks. */
const delayChecks = 9

/** Finds out whether this node works, but slowly. The group notices that only when it needs the node. */
export class Slowness {
  #delaysMs: readonly number[] = Array(delayChecks).fill(0)

  /** @param delayMs by how much the timer of this check was late */
  check(delayMs: number): void {
    this.#delaysMs = [...this.#delaysMs.slice(1), delayMs]
  }

  /** A slow process comes first, because it also sees its writes complete late. */
  findProblems({ stored }: Pick<ReplicaStatus, 'stored'>): Finding[] {
    const delayMs = this.#delaysMs.toSorted((a, b) => a - b)[delayChecks >> 1] as number
    if (delayMs >= slowProcessMs) {
      const message = `The service is slow: its timers are late by ${Math.round(delayMs)} ms`
      return [
        { code: 'slow-process', message, hint: 'Check the CPU load, CPU limits and swapping of this host' },
      ]
    }
    // `findNodeProblems` reports a write that waits for longer than `lagMs`.
    if (stored === null || stored.writeMs < slowWriteMs || stored.waitingMs > lagMs) return []
    const message = `The disk is slow: a write takes ${Math.round(stored.writeMs)} ms`
    return [{ code: 'slow-disk', message, hint: diskHint }]
  }
}

/**
 * A direct connection may be missing for this many checks, one per second. A switch to another link takes
 * less.
 */
const unconnectedChecksMax = 15

/** Finds the nodes that work, but have had no direct connection to this one for a while. */
export class BlockedNodes {
  /** By node id: the number of consecutive checks without a connection. */
  #checks = new Map<number, number>()

  /** Silent nodes do not count, because a hung process or a dead host has no connections either. */
  check({ unconnected }: Pick<ReplicaStatus, 'unconnected'>, nodes: readonly NodeReport[]): void {
    const missing = nodes.filter(
      ({ node, state }) => state !== 'silent' && unconnected.some(({ nodeid }) => nodeid === node),
    )
    this.#checks = new Map(missing.map(({ node }) => [node, (this.#checks.get(node) ?? 0) + 1]))
  }

  get problems(): Finding[] {
    const blocked = [...this.#checks]
      .filter(([, checks]) => checks > unconnectedChecksMax)
      .map(([node]) => node)
    if (blocked.length === 0) return []
    const message = `The direct channel does not reach node ${blocked.join(' or ')}, so reads and state transfers may be slower`
    const hint =
      'Allow the TCP port of --direct-port (5405 for "quorate serve"; "install" prints that of another service) between the hosts. If a log says that the port is in use, free it and restart that service'
    return [{ code: 'direct-blocked', message, hint }]
  }
}

interface Observations {
  /** Index of the last entry that this node had applied `lagMs` ago. */
  readonly appliedBefore: number
  /** For how long Corosync has delivered nothing, in milliseconds. */
  readonly quietMs: number
  /** How long Corosync needs to exclude a dead host, in milliseconds; 0 if that is not known. */
  readonly failureDetectionMs: number
  /** The nodes to which this host's Corosync has no link. */
  readonly unreachable: readonly number[]
  /** Why rings keep forming; `null` if they do not. */
  readonly instability: Finding | null
}

/** Returns the problems of all nodes as far as this one knows them, the worst first. */
export function findGroupProblems(
  { node: self, nodes, ring }: Pick<Status, 'node' | 'nodes' | 'ring'>,
  observations: Observations,
): Problem[] {
  const { appliedBefore, quietMs, instability } = observations
  const heard = nodes.filter(({ state }) => state !== 'silent')
  const listReported = (reports: readonly NodeReport[]): Problem[] =>
    reports.flatMap(({ node, problems }) =>
      problems.map((each) => ({ ...each, node, message: `Node ${node}: ${each.message}` })),
    )
  const own = nodes.find(({ node }) => node === self)
  const isBlocked = own !== undefined && own.state !== 'ready'
  const isStalled = instability !== null || (ring !== null && quietMs > stalledMs)
  // While the ring is stalled, all nodes seem silent. Without a majority, this node's own problem names the
  // missing.
  const silent = nodes.filter(
    ({ role, state }) => role === 'voter' && state === 'silent' && !isStalled && !isBlocked,
  )
  const ready = heard.filter(({ state }) => state === 'ready')
  const problems = [
    // It comes first, because it is also the cause of a lost majority.
    ...(instability === null ? [] : [critical(null, instability)]),
    ...(isBlocked ? own.problems : []),
    ...(isStalled && instability === null ? [describeStall(observations, ring?.nodeids ?? [])] : []),
    ...silent.map((each) => describeSilence(each, ring?.nodeids ?? [])),
    // Other nodes without a majority would only repeat what this one says.
    ...listReported(heard.filter(({ state }) => state !== 'ready' && state !== own?.state)),
    ...listReported(ready),
    ...ready.filter(({ applied }) => applied < appliedBefore).map(describeLag),
    ...findDifferentLists(heard),
    ...(heard.every(({ drain }) => drain !== null) ? [allDrained()] : []),
  ]
  return problems.sort(worstFirst)
}

/** Sorts the critical problems before the others. */
export const worstFirst = (a: Problem, b: Problem): number => Number(b.isCritical) - Number(a.isCritical)

/** Describes the group in one line: by its first critical problem, or else by the number of the others. */
export function sumUp(problems: readonly Problem[], nodes: readonly NodeReport[]): Standing {
  const worst = problems.find(({ isCritical }) => isCritical)
  if (worst !== undefined) return { ok: false, code: worst.code, message: describeFinding(worst) }
  const heard = nodes.filter(({ state }) => state !== 'silent')
  const { length } = problems
  const but =
    length === 0 ? '' : `, but ${length === 1 ? '1 problem needs' : `${length} problems need`} attention`
  const draining = heard.filter(({ drain }) => drain !== null).map(({ node }) => node)
  const note = draining.length === 0 ? '' : `. No new work goes to node ${draining.join(' or ')}`
  const message = `${heard.length < nodes.length ? 'All voters' : 'All nodes'} are ready${but}${note}`
  return { ok: true, code: 'ok', message }
}

function describeStall(
  { quietMs, failureDetectionMs, unreachable }: Observations,
  ring: readonly number[],
): Problem {
  const lost = unreachable.filter((node) => ring.includes(node))
  const evidence = lost.length === 0 ? '' : `: there is no link to ${nameNodes(lost)}`
  const limit = failureDetectionMs === 0 ? '' : `, which takes up to ${formatSeconds(failureDetectionMs)}`
  return critical(null, {
    code: 'ring-stalled',
    message: `Corosync has delivered nothing for ${formatSeconds(quietMs)}, so a host has probably died or was cut off${evidence}`,
    hint: `Wait until Corosync has excluded the host${limit}. If this lasts, run "${cliName()} status" on each host. ${mtuHint}`,
  })
}

function describeSilence({ node, heardMs }: NodeReport, ring: readonly number[]): Problem {
  const since = heardMs === null ? 'has not reported yet' : `has not reported for ${formatSeconds(heardMs)}`
  const hint = ring.includes(node)
    ? 'Corosync runs there, so start or restart the service'
    : 'Start the node and its Corosync, or restore the network to it'
  return critical(node, { code: 'silent', message: `Node ${node} ${since}`, hint })
}

const describeLag = ({ node }: NodeReport): Problem =>
  critical(node, {
    code: 'lagging',
    message: `Node ${node} lags by more than ${lagText}`,
    hint: `Check its CPU and its network. ${mtuHint}`,
  })

function findDifferentLists(heard: readonly NodeReport[]): Problem[] {
  const [first, ...others] = heard.filter(({ nodeList }) => nodeList !== null)
  const differing = others.find(({ nodeList }) => `${nodeList}` !== `${first?.nodeList}`)
  if (first === undefined || differing === undefined) return []
  const describe = ({ node, nodeList }: NodeReport): string => `node ${node} lists ${nodeList?.join(', ')}`
  const message = `The node lists differ: ${describe(first)}, and ${describe(differing)}`
  const hint = 'Make corosync.conf equal on all hosts, and run "corosync-cfgtool -R"'
  return [critical(null, { code: 'node-lists', message, hint })]
}

const allDrained = (): Problem =>
  critical(null, {
    code: 'drained',
    message: 'All nodes are drained, so no work is done',
    hint: `Run "${cliName()} node resume NODE"`,
  })
