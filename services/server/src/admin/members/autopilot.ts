// Adjusts the group's voters automatically, so that they follow the node list in corosync.conf and a voter
// that stays away is replaced by a standby (a node that has all the data but no vote).
//
// Every node observes the group, but only the working voter with the lowest id acts. It summarizes the nodes'
// reports as a `Situation`, from which plan.ts chooses the next change. The autopilot only makes changes that
// a majority commits, and never recovers the group.

import { isDeepStrictEqual } from 'node:util'
import type { NodeReport, Problem } from '@quorate/client'
import { QuorateError, type Replica } from '@quorate/core'
import type { Log } from '../../overload/log-limits.ts'
import { planChange, type Situation, type VoterChange, type VoterSettings } from './plan.ts'
import { listRemoved, updateRemoved } from './removed.ts'

export interface AutopilotOptions {
  readonly replica: Replica

  /** Returns the latest report of each node, sorted by node id. */
  readonly nodes: () => readonly NodeReport[]

  /** Returns `null` while the group's settings are unknown, which suspends all changes. */
  readonly settings: () => VoterSettings | null

  readonly log: Log | null
}

const tickIntervalMs = 1_000

/** A change that has not started within this time is abandoned and planned again. */
const deadlineMs = 10_000

/** These errors mean that the group has changed or is about to, which the next plan takes into account. */
const outdatedPlanCodes: readonly string[] = ['Aborted', 'DeadlineExceeded', 'NoQuorum', 'Rejected']

export class Autopilot {
  readonly #options: AutopilotOptions
  readonly #timer: NodeJS.Timeout
  readonly #unsubscribers: readonly (() => void)[]
  readonly #lastLogged = { info: '', warn: '' }

  /**
   * How long each silent voter has been away. The clock only runs while there is a majority, so that nodes
   * that are slow to start keep their votes.
   */
  #awayMsByVoter = new Map<number, number>()

  /** Cancels the change in flight; `null` if there is none. */
  #pendingChange: AbortController | null = null

  constructor(options: AutopilotOptions) {
    this.#options = options
    this.#timer = setInterval(() => this.#tick(), tickIntervalMs)

    // A plan is only valid for the members, voters and manual removals that it was based on. Aborting it does
    // not affect a change that the group has already started.
    const abortPlan = (): void => this.#pendingChange?.abort()
    this.#unsubscribers = [
      options.replica.on('view', abortPlan),
      options.replica.on('voters', abortPlan),
      options.replica.on('metadata', abortPlan),
    ]
  }

  close(): void {
    clearInterval(this.#timer)
    this.#pendingChange?.abort()
    for (const unsubscribe of this.#unsubscribers) unsubscribe()
  }

  #tick(): void {
    const { primary, voters, self } = this.#options.replica.status
    const areVotersChanging = voters.next !== undefined
    if (!primary || voters.policy !== 'majority' || areVotersChanging) return

    const reports = this.#options.nodes()
    this.#trackAbsences(reports)

    const settings = this.#options.settings()
    if (settings === null) return

    const situation = this.#assess(reports, settings)
    if (situation === null) return

    const isResponsible = situation.working[0] === self.nodeid
    if (!isResponsible || this.#pendingChange !== null) return

    this.#pendingChange = new AbortController()
    this.#performNextStep(situation, planChange(situation, settings), this.#pendingChange.signal)
      .catch((error) => this.#logFailure(error))
      .finally(() => {
        this.#pendingChange = null
      })
  }

  #trackAbsences(reports: readonly NodeReport[]): void {
    const previous = this.#awayMsByVoter
    this.#awayMsByVoter = new Map()

    for (const { node, role, state } of reports) {
      if (role !== 'voter' || state !== 'silent') continue

      const awayMs = previous.get(node)
      this.#awayMsByVoter.set(node, awayMs === undefined ? 0 : awayMs + tickIntervalMs)
    }
  }

  /** Summarizes the group for the planner; `null` unless all present voters report the same node list. */
  #assess(reports: readonly NodeReport[], { replaceAfterMs }: VoterSettings): Situation | null {
    const { voters, members, upToDate, self } = this.#options.replica.status

    const listed = reports.find(({ node }) => node === self.nodeid)?.nodeList ?? null
    if (listed === null) return null

    const memberIds = members.map(({ nodeid }) => nodeid)
    const presentVoters = reports.filter(({ node, role }) => role === 'voter' && memberIds.includes(node))
    if (!presentVoters.every(({ nodeList }) => isDeepStrictEqual(nodeList, listed))) return null

    const ready = reports.filter(({ node, state }) => state === 'ready' && upToDate.includes(node))
    const isGone = (nodeid: number): boolean =>
      replaceAfterMs > 0 && (this.#awayMsByVoter.get(nodeid) ?? 0) >= replaceAfterMs

    return {
      voters: voters.nodeids,
      listed,
      working: ready.filter(({ role }) => role === 'voter').map(({ node }) => node),
      gone: voters.nodeids.filter(isGone),
      standbys: ready.filter((report) => this.#canPromote(report, listed)).map(({ node }) => node),
    }
  }

  #canPromote(report: NodeReport, listed: readonly number[]): boolean {
    const { replica } = this.#options
    if (report.role !== 'standby' || report.problems.some(preventsVoting)) return false
    if (!isDeepStrictEqual(report.nodeList, listed) || !listed.includes(report.node)) return false
    if (listRemoved(replica).includes(report.node)) return false

    // A node that is stopping or has no disk would count as a voter that the group cannot rely on.
    const isStopping = report.drain?.until === 'restart'
    const lacksDisk = report.stored === null && replica.status.stored !== null
    return !isStopping && !lacksDisk
  }

  /** Either carries out the planned change, or cleans up after nodes that have left the node list. */
  async #performNextStep(
    { voters, listed }: Situation,
    change: VoterChange | null,
    signal: AbortSignal,
  ): Promise<void> {
    const { replica } = this.#options

    // Forget a manual removal once the node is no longer listed, because pcs and pvecm reuse its id for the
    // next new node.
    const isListed = (nodeid: number): boolean => listed.includes(nodeid)
    if (!listRemoved(replica).every(isListed)) {
      return updateRemoved(replica, (removed) => removed.filter(isListed), deadlineMs)
    }

    if (change === null) return this.#cancelObsoleteDrains(listed)

    const { add, remove, reason } = change
    const keptVoters = voters.filter((nodeid) => !remove.includes(nodeid))
    const newVoters = [...keptVoters, ...add].sort((a, b) => a - b)
    const message = `Changing the voters from ${voters.join(', ')} to ${newVoters.join(', ')}, because ${reason}`
    this.#logUnlessRepeated('info', message)

    await replica.admin.changeVoters({ add, remove, deadlineMs, signal })
  }

  /**
   * Cancels the drains of nodes that have left the cluster. A node that drained before it stopped is expected
   * to return, so work would otherwise keep waiting for it.
   */
  async #cancelObsoleteDrains(listed: readonly number[]): Promise<void> {
    const { replica } = this.#options
    const { drains, members } = replica.status
    const remaining = [...listed, ...members.map(({ nodeid }) => nodeid)]

    for (const { nodeid } of drains) {
      if (!remaining.includes(nodeid)) await replica.admin.resume({ nodeid, deadlineMs })
    }
  }

  #logFailure(error: Error): void {
    if (this.#options.replica.status.ended !== null) return
    if (error instanceof QuorateError && outdatedPlanCodes.includes(error.code)) return

    this.#logUnlessRepeated('warn', `The voters cannot be adjusted: ${error.message}`)
  }

  #logUnlessRepeated(level: 'info' | 'warn', message: string): void {
    if (message !== this.#lastLogged[level]) this.#options.log?.[level](message)
    this.#lastLogged[level] = message
  }
}

/** TLS problems are exempt, because a node can still vote when clients cannot reach it. */
function preventsVoting({ isCritical, code }: Problem): boolean {
  const concernsTls = code.startsWith('certificate-') || code.startsWith('tls-')
  return isCritical && !concernsTls
}
