// The client side of `quorate cluster remove`.
//
// A removal has two phases. First, the group drains the node and takes away its vote. Then the removed host
// stops and archives its data, and the other hosts drop it from their node lists. The command merely observes
// the second phase, which completes even if the command is interrupted.

import { pause } from '@quorate/client/base'
import { CliError, type Io, plain } from '@quorate/server/internal/command-line'
import { warnOnInterrupt } from '@quorate/server/internal/commands'
import { exitCodes, hasErrorCode } from '../errors.ts'
import type { ClusterClient } from './client.ts'
import { leaveTimeoutMs } from './conf.ts'
import { readLocalClusterId } from './host.ts'
import { rethrowWithAdvice } from './output.ts'
import { createWaitReporter, pollIntervalMs, responseTimeoutMs, submitUntilDone } from './waiting.ts'

interface RemoveOptions {
  readonly nodeid: number
  readonly killJobs: boolean
}

interface LeavingNode {
  readonly nodeid: number

  /** True if the node was reachable before its removal. */
  readonly wasPresent: boolean

  /** True if the client talks to this very node, and will therefore lose its connection. */
  readonly servesClient: boolean
}

const unmanagedAdvice = 'Run "quorate members remove", and then delete the host from the node list yourself'

/** Expires just before the other hosts give up on the leaving host and drop it from their node lists. */
const confirmationTimeoutMs = leaveTimeoutMs - 2 * pollIntervalMs

/**
 * Removes a node, waits until its host has left, and returns the remaining voters.
 *
 * @throws {CliError} if the host was reachable, but did not leave
 */
export async function removeHost(
  client: ClusterClient,
  { nodeid, killJobs }: RemoveOptions,
  io: Io,
): Promise<{ readonly voters: readonly number[] }> {
  const status = await client.status()
  const leavingNode: LeavingNode = {
    nodeid,
    wasPresent: status.nodes.some(({ node, state }) => node === nodeid && state !== 'silent'),
    servesClient: status.node === nodeid,
  }

  using _interruptionNotice = warnOnInterrupt(
    io,
    `Node ${nodeid} may stay drained. Repeat this command, or keep a node that is still listed with: quorate node resume ${nodeid}`,
  )

  const submit = () =>
    client.cluster.submit.remove({ node: nodeid, killJobs }, { responseTimeoutMs, signal: io.signal })
  const result = await submitUntilDone(submit, io).catch((error) => rethrowWithAdvice(error, unmanagedAdvice))

  await waitForDeparture(client, leavingNode, io)
  return result
}

async function waitForDeparture(client: ClusterClient, node: LeavingNode, io: Io): Promise<void> {
  const deadlineMs = node.wasPresent ? performance.now() + confirmationTimeoutMs : Number.POSITIVE_INFINITY
  const reportWait = createWaitReporter(io)

  for (;;) {
    io.signal.throwIfAborted()
    const waitingFor = await pollDeparture(client, node, io)
    if (waitingFor === null) return

    if (performance.now() > deadlineMs) {
      throw new CliError(
        exitCodes.failure,
        `Node ${node.nodeid} has lost its vote, but its host has not confirmed that it has left. There, see "journalctl --unit='quorate*'"`,
      )
    }

    reportWait(waitingFor)
    await pause(pollIntervalMs, { signal: io.signal })
  }
}

/**
 * Returns a phrase that completes "Waiting for …", or `null` if there is nothing left to wait for.
 *
 * @throws {CliError} if the host reports that it cannot leave
 */
async function pollDeparture(
  client: ClusterClient,
  { nodeid, servesClient }: LeavingNode,
  io: Io,
): Promise<string | null> {
  const shutdownStep = `node ${nodeid} to stop, and to archive its data`
  const status = await client.status().catch((error) => {
    if (servesClient && hasErrorCode(error, 'unavailable')) return null
    throw error
  })

  if (status === null) {
    // The node has stopped. If we are on its host, we can still watch corosync.conf, which is deleted last.
    const isLocal = client.nodes.current.url.startsWith('unix:')
    if (isLocal) return readLocalClusterId() === null ? null : shutdownStep

    io.problem(`Node ${nodeid} has stopped, so it cannot confirm that its host has archived its data`)
    return null
  }

  const failure = status.problems.find(({ code, node }) => code === 'leave-failed' && node === nodeid)
  if (failure !== undefined) {
    throw new CliError(exitCodes.failure, plain(`${failure.message}. ${failure.hint}`))
  }

  const outdated = status.nodes.find(
    ({ state, nodeList }) => state !== 'silent' && nodeList?.includes(nodeid),
  )
  if (outdated === undefined) return null
  if (status.ring?.nodeids.includes(nodeid)) return shutdownStep
  return `node ${outdated.node} to reload its node list`
}
