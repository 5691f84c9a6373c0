// Adjusts the voters automatically: they follow the node list, and standbys replace voters that stay away.
// Each node watches the group, and the working voter with the lowest id acts. It never forces.

import type { NodeReport } from '@quorate/client'
import { QuorateError, type Replica } from '@quorate/core'
import type { Log } from '../../overload/log-limits.ts'
import { planChange, type Situation, type VoterChange, type VoterSettings } from './plan.ts'
import { listRemoved, updateRemoved } from './removed.ts'

export interface AutopilotOptions {
  readonly replica: Replica
  /** Returns the nodes of the status. */
  readonly nodes: () => readonly NodeReport[]
  /** Returns `null` while the group's settings are not known. Nothing changes then. */
  readonly settings: () => VoterSettings | null
  readonly log: Log | null
}

const intervalMs = 1_000

/** A change that has not started after this time is planned again, in milliseconds. */
const deadlineMs = 10_000

/** After these errors, the group has changed or is about to. The next plan takes that into account. */
const outdatedCodes: readonly string[] = ['Aborted', 'DeadlineExceeded', 'NoQuorum', 'Rejected']

export class Autopilot {
  readonly #options: AutopilotOptions
  readonly #ends: readonly (() => void)[]
  /**
   * For how long each voter has been away. Only time with a majority counts, so that slow starters keep their
   * votes.
   */
  #awayMs = new Map<number, number>()
  /** Cancels the change in flight; `null` if there is none. */
  #acting: AbortController | null = null
  readonly #lastLines = { info: '', warn: '' }

  constructor(options: AutopilotOptions) {
    this.#options = options
    const timer = setInterval(() => this.#tick(), intervalMs)
    // A plan is right only for the members, voters and removals that it was made for. A change that has
    // started continues.
    const cancel = (): void => this.#acting?.abort()
    const events = ['view', 'voters', 'metadata'] as const
    this.#ends = [
      () => clearInterval(timer),
      cancel,
      ...events.map((name) => options.replica.on(name, cancel)),
    ]
  }

  close(): void {
    for (const end of this.#ends) end()
  }

  #tick(): void {
    const { replica, nodes } = this.#options
    const { primary, voters, self } = replica.status
    if (!primary || voters.policy !== 'majority' || voters.next !== undefined) return
    const reports = nodes()
    const away = reports.filter(({ role, state }) => role === 'voter' && state === 'silent')
    this.#awayMs = new Map(
      away.map(({ node }) => [node, (this.#awayMs.get(node) ?? -intervalMs) + intervalMs]),
    )
    const settings = this.#options.settings()
    if (settings === null) return
    const situation = this.#assess(reports, settings)
    if (situation?.working[0] !== self.nodeid || this.#acting !== null) return
    this.#acting = new AbortController()
    this.#act(situation, planChange(situation, settings), this.#acting.signal)
      .catch((error) => this.#report(error))
      .finally(() => {
        this.#acting = null
      })
  }

  /** Returns `null` unless all present voters report the same node list. */
  #assess(reports: readonly NodeReport[], { replaceAfterMs }: VoterSettings): Situation | null {
    const { replica } = this.#options
    const { voters, members, upToDate, self, stored } = replica.status
    const listed = reports.find(({ node }) => node === self.nodeid)?.nodeList ?? null
    if (listed === null) return null
    const agrees = ({ nodeList }: NodeReport): boolean => `${nodeList}` === `${listed}`
    const isPresent = ({ node }: NodeReport): boolean => members.some(({ nodeid }) => nodeid === node)
    if (reports.some((each) => each.role === 'voter' && isPresent(each) && !agrees(each))) return null
    const ready = reports.filter(({ node, state }) => state === 'ready' && upToDate.includes(node))
    const mayVote = (each: NodeReport): boolean =>
      each.role === 'standby' &&
      // A node that clients cannot reach can still vote.
      !each.problems.some(({ isCritical, code }) => isCritical && !/^(certificate|tls)-/.test(code)) &&
      agrees(each) &&
      listed.includes(each.node) &&
      !listRemoved(replica).includes(each.node) &&
      // A node that is stopping, or has no disk, would count as a voter that the group does not really have.
      each.drain?.until !== 'restart' &&
      (each.stored !== null || stored === null)
    const isGone = (nodeid: number): boolean =>
      replaceAfterMs > 0 && (this.#awayMs.get(nodeid) ?? 0) >= replaceAfterMs
    return {
      voters: voters.nodeids,
      listed,
      working: ready.filter(({ role }) => role === 'voter').map(({ node }) => node),
      gone: voters.nodeids.filter(isGone),
      standbys: ready.filter(mayVote).map(({ node }) => node),
    }
  }

  async #act({ voters, listed }: Situation, change: VoterChange | null, signal: AbortSignal): Promise<void> {
    const { replica } = this.#options
    // pcs and pvecm give the id of a deleted node to the next new one.
    const keepListed = (removed: readonly number[]): number[] =>
      removed.filter((each) => listed.includes(each))
    if (listRemoved(replica).some((nodeid) => !listed.includes(nodeid))) {
      return updateRemoved(replica, keepListed, deadlineMs)
    }
    if (change === null) return this.#endDrains(listed)
    const { add, remove, reason } = change
    const to = [...voters.filter((nodeid) => !remove.includes(nodeid)), ...add].sort((a, b) => a - b)
    this.#write(
      'info',
      `Changing the voters from ${voters.join(', ')} to ${to.join(', ')}, because ${reason}`,
    )
    await replica.admin.changeVoters({ add, remove, deadlineMs, signal })
  }

  /**
   * A node that drained before it stopped is expected back, and work waits for it. That ends with its
   * removal.
   */
  async #endDrains(listed: readonly number[]): Promise<void> {
    const { replica } = this.#options
    const { drains, members } = replica.status
    const remaining = [...listed, ...members.map(({ nodeid }) => nodeid)]
    for (const { nodeid } of drains) {
      if (!remaining.includes(nodeid)) await replica.admin.resume({ nodeid, deadlineMs })
    }
  }

  #report(error: Error): void {
    if (this.#options.replica.status.ended !== null) return
    if (error instanceof QuorateError && outdatedCodes.includes(error.code)) return
    this.#write('warn', `The voters cannot be adjusted: ${error.message}`)
  }

  /** Logs a line, unless it repeats the last one of its level. */
  #write(level: 'info' | 'warn', line: string): void {
    if (line !== this.#lastLines[level]) this.#options.log?.[level](line)
    this.#lastLines[level] = line
  }
}
