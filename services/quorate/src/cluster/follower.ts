// Keeps this host's corosync.conf equal to the roster, and takes the host out of the cluster once it was
// removed.

import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { pause } from '@quorate/client/base'
import { findDaemon } from '@quorate/corosync-ffi'
import { editNodeList, leaveCluster, type NodeListChanges } from '@quorate/privileged'
import type { FoundProblem, ServiceNode } from '@quorate/server'
import { findCa } from '@quorate/server/internal'
import { replaceFile } from '@quorate/server/internal/commands'
import { type HostPaths, leavingMs } from './conf.ts'
import { derivePeerToken } from './operations.ts'
import { fetchRosters, mergeRosters, type PeerAccess } from './peers.ts'
import { findPending, isEmpty, listEntries, readRoster } from './roster.ts'

export interface FollowerOptions extends Pick<PeerAccess, 'port' | 'hasOwnCertificate'> {
  readonly paths: HostPaths
  readonly log: Pick<ServiceNode['log'], 'info' | 'warn'>
}

const intervalMs = 500

/** Pause after a failure, and after a reload, which all hosts have to carry out. In milliseconds. */
const retryMs = 5_000

/** Follows the roster until the signal fires. Logs its failures, and tries again. */
export async function followRoster(
  node: ServiceNode,
  options: FollowerOptions,
  signal: AbortSignal,
): Promise<void> {
  const follower = new Follower(node, options, signal)
  node.addProblems(() => follower.problems, { scope: 'node' })
  let problem = ''
  while (!signal.aborted) {
    try {
      await follower.step()
      problem = ''
    } catch (error) {
      const { message } = error as Error
      if (message !== problem && !signal.aborted) {
        options.log.warn(`This host cannot update its node list, and keeps trying: ${message}`)
      }
      problem = message
    }
    await pause(problem === '' ? intervalMs : retryMs, { signal })
  }
}

class Follower {
  /** Says why this host could not leave its cluster, if it could not. */
  readonly problems: FoundProblem[] = []
  readonly #node: ServiceNode
  readonly #options: FollowerOptions
  readonly #signal: AbortSignal
  /** When this node first saw each removal, by node id. */
  readonly #removedAtMs = new Map<number, number>()
  #isAlone = false
  #savedAccess = ''

  constructor(node: ServiceNode, options: FollowerOptions, signal: AbortSignal) {
    this.#node = node
    this.#options = options
    this.#signal = signal
  }

  async step(): Promise<void> {
    const access = this.#findAccess()
    const changes = await this.#learn(access)
    if (changes !== null) await this.#apply(changes)
    if (access !== null) this.#save(access)
  }

  async #apply(changes: NodeListChanges): Promise<void> {
    const { paths, log } = this.#options
    if (changes.removed.includes(this.#node.nodeid)) {
      // Each attempt stops the service, so only an operator may cause another one.
      if (this.problems.length > 0) return
      log.info('This host was removed from its cluster. It now stops, and archives its data')
      return leaveCluster(paths.editor, this.#signal).catch((error: Error) => {
        // A stop of the service is the usual way that this call ends. An editor that was not reached has done
        // nothing.
        if (this.#signal.aborted || 'code' in error) throw error
        const { message } = error
        const hint = 'Fix this, and run "systemctl restart quorate" on that host'
        this.problems.push({
          code: 'leave-failed',
          message: `This host cannot leave its cluster: ${message}`,
          hint,
        })
      })
    }
    const findDue = (): NodeListChanges => {
      const { added, removed } = findPending(changes, this.#listed)
      // A new host may have the name or address of a removed one.
      return { added, removed: removed.filter((nodeid) => added.length > 0 || this.#hasLeft(nodeid)) }
    }
    const due = findDue()
    if (isEmpty(due)) return
    await editNodeList(paths.editor, due)
    // The reload of another host may have read the new file already.
    if (!isEmpty(findDue())) await reloadCorosync(this.#signal)
    for (let leftMs = retryMs; !isEmpty(findPending(due, this.#listed)); leftMs -= intervalMs) {
      if (leftMs <= 0) throw new Error('Corosync has not accepted the new corosync.conf. Its log says why')
      await pause(intervalMs, { signal: this.#signal })
    }
  }

  get #listed(): number[] {
    return this.#node.nodeList.map(({ nodeid }) => nodeid)
  }

  #hasLeft(nodeid: number): boolean {
    const sinceMs = this.#removedAtMs.get(nodeid) ?? performance.now()
    this.#removedAtMs.set(nodeid, sinceMs)
    return !this.#node.status.ring?.nodeids.includes(nodeid) || performance.now() - sinceMs > leavingMs
  }

  /** Returns the roster; `null` if this node's may be outdated, and no other host responds. */
  async #learn(access: PeerAccess | null): Promise<NodeListChanges | null> {
    const { nodeid: self, replica } = this.#node
    const own = readRoster(this.#node)
    const wasAlone = this.#isAlone
    this.#isAlone = !replica.status.primary
    if (!this.#isAlone || own.removed.includes(self)) return own
    // Each change of the membership takes the majority away for a moment.
    if (!wasAlone || access === null) return null
    const others = listEntries(this.#node).filter(({ nodeid }) => nodeid !== self)
    const rosters = await fetchRosters(
      access,
      others.flatMap(({ addresses }) => addresses),
      this.#signal,
    )
    return rosters.length === 0 ? null : mergeRosters([own, ...rosters])
  }

  #findAccess(): PeerAccess | null {
    const ca = findCa(this.#node.replica)
    if (ca === undefined) return null
    const { nodeid } = this.#node
    const { port, hasOwnCertificate } = this.#options
    return { nodeid, port, hasOwnCertificate, ca: ca.cert, token: derivePeerToken(ca.key) }
  }

  #save(access: PeerAccess): void {
    const text = JSON.stringify(access)
    if (text !== this.#savedAccess) replaceFile(this.#options.paths.peerAccess, text, 0o600)
    this.#savedAccess = text
  }
}

/** Lets all hosts of the ring read their corosync.conf again. */
async function reloadCorosync(signal: AbortSignal): Promise<void> {
  if (findDaemon('cfg', 'corosync-cfgtool') === null) throw new Error('Corosync does not run')
  await promisify(execFile)('corosync-cfgtool', ['-R'], { signal, timeout: 30_000 })
}
