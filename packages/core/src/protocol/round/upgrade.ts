// Raises the group's versions (docs/protocol/versions.md). An upgrade is up to three ordinary
// rounds: the voters catch up, then they try the migration while the log does not grow, and then the group
// switches.

import { type Position, samePosition } from '../../model/entry.ts'
import { allVoters, isQuorum, type VoterSet } from '../../model/group.ts'
import type { AgreedVersions } from '../../model/versions.ts'
import type { Install } from '../../wire/messages.ts'
import { reachedByEnough } from '../counting.ts'
import { notify } from '../output.ts'
import type { InstalledState, PrepareResponse, State } from '../state.ts'
import { shownChain } from './choose-log.ts'
import { votingIn } from './primary.ts'
import { agreedAt, commonNames, commonVersion, unableFor } from './versions.ts'

/**
 * Returns the versions of the next epoch of a group that has started, and the upgrade that this epoch
 * prepares.
 *
 * @param responses those of the participants, which can all run the versions agreed at `base`
 * @param voters the voter set of the new epoch
 */
export function nextVersions(
  state: State,
  responses: readonly PrepareResponse[],
  base: Position,
  voters: VoterSet,
): Pick<Install, 'versions' | 'upgrade'> {
  const voting = votingIn(voters, responses)
  const everyVoter = voting.length === allVoters(voters).length
  const versions = agreedAt(base, responses)
  const protocol = everyVoter ? commonVersion(responses, 'protocolVersions') : versions.protocol
  const withProtocol = { ...versions, protocol }
  const target =
    targetOf(state, responses, withProtocol) ?? (protocol > versions.protocol ? withProtocol : null)
  if (target === null) return { versions, upgrade: null }
  // A forced or joint epoch leaves the trial and the switch to a later round.
  const isOrdinary = state.round?.force === null && voters.next === undefined
  const tried = voting.filter(
    ({ promise: { trial } }) =>
      trial !== null && trial.version >= target.machine && samePosition(trial, base),
  )
  if (
    isOrdinary &&
    isQuorum(
      voters,
      tried.map(({ from }) => from.nodeid),
    )
  ) {
    return { versions: target, upgrade: null }
  }
  if (!everyVoter) return { versions, upgrade: null }
  const haveBase = voting.every(({ promise }) => shownChain(promise, base.index) === base.chain)
  const isTrial = isOrdinary && haveBase && !state.isUpgradeHeld // R5.49
  return { versions, upgrade: { version: target.machine, isTrial } }
}

/**
 * Returns a higher version of the machine that all participants can run, and for which no trial has failed;
 * otherwise `null`.
 */
function targetOf(
  state: State,
  responses: readonly PrepareResponse[],
  agreed: AgreedVersions,
): AgreedVersions | null {
  const reached = responses.flatMap(({ promise: { trial } }) => (trial?.hasFailed ? trial.version : []))
  const machine = Math.min(commonVersion(responses, 'machineVersions'), ...reached)
  if (machine <= agreed.machine) return null
  const target = { ...agreed, machine, names: commonNames(responses, machine) }
  const unable = unableFor(target, responses)
  if (unable.nodeids.length === 0) return target
  notify(state, { notice: 'upgrade-blocked', ...unable }) // R5.42
  return null
}

export const isTrialEpoch = ({ install }: InstalledState): boolean => install.upgrade?.isTrial === true

/** Whether the group will try or finish an upgrade without waiting for another voter to catch up. */
export function isUpgradeImminent({ installed, self }: State): boolean {
  if (installed?.install.upgrade == null) return false
  const { participants, donors } = installed.install
  return participants.every(
    ({ role, incarnation }) =>
      role !== 'voter' || incarnation === self.incarnation || donors.includes(incarnation),
  )
}

/**
 * Whether the coordinator must start the next round of an upgrade, because every voter has caught up, or has
 * tried.
 */
export function isUpgradeRoundDue(state: State): boolean {
  const { active, installed, round } = state
  if (!active || installed?.install.upgrade == null || round?.install == null) return false
  // A replica that lags may not know of a hold, and would start one trial epoch after the other (R5.49).
  if (state.applied < installed.install.base) return false
  return isTrialEpoch(installed) ? hasEveryVoter(installed, installed.tried) : mayContinueUpgrade(state)
}

/**
 * Whether the next round of an upgrade can succeed, so that the takeover timers run. After a trial, a
 * majority suffices: a voter that hangs must not keep the log from growing.
 */
export function mayContinueUpgrade({ installed, isUpgradeHeld }: State): boolean {
  if (installed?.install.upgrade == null) return false
  if (!isTrialEpoch(installed)) return !isUpgradeHeld && hasEveryVoter(installed, installed.upToDate)
  return reachedByEnough(installed.install, (nodeid) => Number(installed.tried.has(nodeid))) > 0
}

const hasEveryVoter = ({ install }: InstalledState, nodeids: ReadonlySet<number>): boolean =>
  allVoters(install.voters).every((nodeid) => nodeids.has(nodeid))
