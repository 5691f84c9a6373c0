// Keeps this host's corosync.conf in sync with the roster, the replicated record of joins and removals (see
// roster.ts). If the roster says that this host was removed, the follower takes it out of the cluster.
//
// The service does not write corosync.conf itself, but sends its changes to the editor, a privileged process.

import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { pause } from '@quorate/client/base'
import { findDaemon } from '@quorate/corosync-ffi'
import { editNodeList, leaveCluster, type NodeListChanges } from '@quorate/privileged'
import type { FoundProblem, ServiceNode } from '@quorate/server'
import { findCa } from '@quorate/server/internal'
import { replaceFile } from '@quorate/server/internal/commands'
import { type HostPaths, leaveTimeoutMs } from './conf.ts'
import { derivePeerToken } from './operations.ts'
import { fetchRosters, mergeRosters, type PeerAccess } from './peers.ts'
import { findPending, isEmpty, listEntries, readRoster } from './roster.ts'

export interface FollowerOptions extends Pick<PeerAccess, 'port' | 'hasOwnCertificate'> {
  readonly paths: HostPaths
  readonly log: Pick<ServiceNode['log'], 'info' | 'warn'>
}

const pollIntervalMs = 500
const retryDelayMs = 5_000

/** How long a new node list may take to show up after a reload, which all hosts have to carry out. */
const reloadTimeoutMs = 5_000

const cfgtoolTimeoutMs = 30_000

/** Follows the roster until the signal fires. Failures are retried, and logged unless they repeat. */
export async function followRoster(
  node: ServiceNode,
  options: FollowerOptions,
  signal: AbortSignal,
): Promise<void> {
  const follower = new RosterFollower(node, options, signal)
  node.addProblems(() => follower.problems, { scope: 'node' })

  let lastFailure = ''
  while (!signal.aborted) {
    try {
      await follower.sync()
      lastFailure = ''
    } catch (error) {
      const { message } = error as Error
      if (message !== lastFailure && !signal.aborted) {
        options.log.warn(`This host cannot update its node list, and keeps trying: ${message}`)
      }
      lastFailure = message
    }

    await pause(lastFailure === '' ? pollIntervalMs : retryDelayMs, { signal })
  }
}

class RosterFollower {
  /** Empty unless this host has tried and failed to leave its cluster. */
  readonly problems: FoundProblem[] = []

  readonly #node: ServiceNode
  readonly #options: FollowerOptions
  readonly #signal: AbortSignal

  /** When this node started to wait for each removed node to leave, by node id. */
  readonly #leavingSinceMs = new Map<number, number>()

  /** Whether this node was part of a majority at the previous poll. */
  #hadMajority = true

  /** The JSON last written to `paths.peerAccess`. */
  #savedAccess = ''

  constructor(node: ServiceNode, options: FollowerOptions, signal: AbortSignal) {
    this.#node = node
    this.#options = options
    this.#signal = signal
  }

  async sync(): Promise<void> {
    const access = this.#derivePeerAccess()
    const roster = await this.#pollRoster(access)

    if (roster?.removed.includes(this.#node.nodeid)) {
      await this.#leave()
    } else if (roster !== null) {
      await this.#updateNodeList(roster)
    }

    if (access !== null) this.#savePeerAccess(access)
  }

  /**
   * Returns the latest roster. Without a majority, the local copy may be outdated, so this asks the other
   * hosts, and returns `null` until one of them responds.
   */
  async #pollRoster(access: PeerAccess | null): Promise<NodeListChanges | null> {
    const { nodeid: localId, replica } = this.#node
    const localRoster = readRoster(this.#node)

    const hadMajority = this.#hadMajority
    const hasMajority = replica.status.primary
    this.#hadMajority = hasMajority
    if (hasMajority || localRoster.removed.includes(localId)) return localRoster

    // Every membership change briefly takes the majority away, so wait one more poll before asking around.
    if (hadMajority || access === null) return null

    const peers = listEntries(this.#node).filter(({ nodeid }) => nodeid !== localId)
    const peerAddresses = peers.flatMap(({ addresses }) => addresses)
    const rosters = await fetchRosters(access, peerAddresses, this.#signal)
    return rosters.length === 0 ? null : mergeRosters([localRoster, ...rosters])
  }

  async #leave(): Promise<void> {
    // Each attempt stops the service, so after a failure only an operator may trigger another one.
    if (this.problems.length > 0) return

    const { paths, log } = this.#options
    log.info('This host was removed from its cluster. It now stops, and archives its data')

    return leaveCluster(paths.editor, this.#signal).catch((error: Error) => {
      // Two cases do not count as a failed attempt. The call is normally aborted because the service is being
      // stopped, and an error with a system code means that the editor was never reached.
      if (this.#signal.aborted || 'code' in error) throw error

      this.problems.push({
        code: 'leave-failed',
        message: `This host cannot leave its cluster: ${error.message}`,
        hint: 'Fix this, and run "systemctl restart quorate" on that host',
      })
    })
  }

  async #updateNodeList(roster: NodeListChanges): Promise<void> {
    const dueChanges = this.#scheduleChanges(roster)
    if (isEmpty(dueChanges)) return

    await editNodeList(this.#options.paths.editor, dueChanges)

    // Corosync may have read the new file already, if another host triggered a reload in the meantime.
    const stillDue = this.#scheduleChanges(roster)
    if (!isEmpty(stillDue)) await reloadCorosync(this.#signal)

    let waitedMs = 0
    while (!isEmpty(findPending(dueChanges, this.#listedNodeids))) {
      if (waitedMs >= reloadTimeoutMs) {
        throw new Error('Corosync has not accepted the new corosync.conf. Its log says why')
      }
      await pause(pollIntervalMs, { signal: this.#signal })
      waitedMs += pollIntervalMs
    }
  }

  /** Starts the grace period of newly removed nodes, and returns the changes that are due now. */
  #scheduleChanges(roster: NodeListChanges): NodeListChanges {
    const { added, removed } = findPending(roster, this.#listedNodeids)

    // A new host may reuse the name or address of a removed one, so the removals cannot wait in this case.
    if (added.length > 0) return { added, removed }

    const dueRemovals: number[] = []
    for (const nodeid of removed) {
      const sinceMs = this.#leavingSinceMs.get(nodeid) ?? performance.now()
      this.#leavingSinceMs.set(nodeid, sinceMs)

      const hasLeftRing = !this.#node.status.ring?.nodeids.includes(nodeid)
      if (hasLeftRing || performance.now() - sinceMs > leaveTimeoutMs) dueRemovals.push(nodeid)
    }
    return { added, removed: dueRemovals }
  }

  get #listedNodeids(): number[] {
    return this.#node.nodeList.map(({ nodeid }) => nodeid)
  }

  /** Returns the credentials for asking other hosts, or `null` if the group has no CA. */
  #derivePeerAccess(): PeerAccess | null {
    const ca = findCa(this.#node.replica)
    if (ca === undefined) return null

    const { nodeid } = this.#node
    const { port, hasOwnCertificate } = this.#options
    return { nodeid, port, hasOwnCertificate, ca: ca.cert, token: derivePeerToken(ca.key) }
  }

  /** Saves the credentials for `refreshNodeList`, which runs before Corosync and the service have started. */
  #savePeerAccess(access: PeerAccess): void {
    const json = JSON.stringify(access)
    if (json === this.#savedAccess) return

    replaceFile(this.#options.paths.peerAccess, json, 0o600)
    this.#savedAccess = json
  }
}

/** Makes all hosts in the ring reread their corosync.conf. */
async function reloadCorosync(signal: AbortSignal): Promise<void> {
  if (findDaemon('cfg', 'corosync-cfgtool') === null) throw new Error('Corosync does not run')
  await promisify(execFile)('corosync-cfgtool', ['-R'], { signal, timeout: cfgtoolTimeoutMs })
}
