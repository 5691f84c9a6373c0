// Tests upgrade holds (R5.49). While an operator holds upgrades, the group must stay on its current version,
// even if every node already has a newer build.

import { ReplicatedState, upgradeHoldKey } from '@quorate/core/internal/simulation'
import type { Entry } from '@quorate/core/ports'
import type { Random } from '../world/random.ts'
import type { Group } from './group.ts'
import type { Replica } from './replica.ts'
import { Violation } from './violation.ts'

const toggleOneIn = 4

/** An operator who sets and releases the hold at random. */
export class HoldingOperator {
  readonly #group: Group
  readonly #random: Random

  constructor(group: Group, random: Random) {
    this.#group = group
    this.#random = random
  }

  act(replica: Replica): void {
    const hasCapacity = replica.openRequestCount < this.#group.setting.waitingMax
    if (hasCapacity && this.#random.oneIn(toggleOneIn)) toggleHold(replica)
  }

  /** Releases the hold if it is the only thing that blocks an upgrade. Returns whether it did so. */
  releaseIfReady(): boolean {
    const { replicas, builds, census } = this.#group
    const replica = this.#group.listReplicas().find(canReleaseHold)
    if (replica === undefined) return false

    const isUpgradePending = replica.state.installed?.install.upgrade != null
    if (!isUpgradePending || !builds.areNewest(replicas.keys())) return false

    census.count('upgrade held although every node has the newest build')
    toggleHold(replica)
    replica.settle()
    return true
  }
}

function canReleaseHold({ state, openRequestCount }: Replica): boolean {
  return state.active && state.isUpgradeHeld && openRequestCount === 0
}

/** The hold is a key in the group's metadata, which is changed by compare-and-set. */
function toggleHold(replica: Replica): void {
  const change = replica.state.isUpgradeHeld
    ? { before: 'true', after: null }
    : { before: null, after: 'true' }
  replica.submit('$metadata', [{ input: { key: upgradeHoldKey, ...change } }], () => {})
}

/** A replicated state that fails the run if an entry migrates it during a hold. */
export class HoldCheckingState extends ReplicatedState {
  override isMigratedBy(body: Entry['body']): body is Extract<Entry['body'], { type: 'view' }> {
    const isMigrated = super.isMigratedBy(body)
    if (isMigrated && this.isUpgradeHeld) {
      throw new Violation('upgrade', `entry ${this.index + 1} raises the version, although upgrades are held`)
    }

    return isMigrated
  }
}
