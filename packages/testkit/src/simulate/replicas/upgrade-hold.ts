// An operator who holds and releases the upgrades of a group, and the check that no entry defies a hold
// (R5.49).

import { ReplicatedState, upgradeHoldKey } from '@quorate/core/internal/simulation'
import type { Entry } from '@quorate/core/ports'
import type { Random } from '../world/random.ts'
import type { Group } from './group.ts'
import type { Replica } from './replica.ts'
import { Violation } from './violation.ts'

const toggleOneIn = 4

export class HoldingOperator {
  readonly #group: Group
  readonly #random: Random

  constructor(group: Group, random: Random) {
    this.#group = group
    this.#random = random
  }

  act(replica: Replica): void {
    if (replica.waiting < this.#group.setting.waitingMax && this.#random.oneIn(toggleOneIn)) toggle(replica)
  }

  /** Releases the hold once every node has the newest build. Returns whether it has done so. */
  actAtRest(): boolean {
    const { replicas, programs, census } = this.#group
    const held = [...replicas.values()].find(
      ({ state, waiting }) => state.active && state.isUpgradeHeld && waiting === 0,
    )
    if (held?.state.installed?.install.upgrade == null || !programs.areNewest(replicas.keys())) return false
    census.count('upgrade held although every node has the newest build')
    toggle(held)
    held.settle()
    return true
  }
}

function toggle(replica: Replica): void {
  const change = replica.state.isUpgradeHeld
    ? { before: 'true', after: null }
    : { before: null, after: 'true' }
  replica.submit('$metadata', [{ input: { key: upgradeHoldKey, ...change } }], () => {})
}

/** A state that fails the run if an entry migrates it during a hold. */
export class HoldCheckingState extends ReplicatedState {
  override isMigratedBy(body: Entry['body']): body is Extract<Entry['body'], { type: 'view' }> {
    const isMigrated = super.isMigratedBy(body)
    if (isMigrated && this.isUpgradeHeld) {
      throw new Violation('upgrade', `entry ${this.index + 1} raises the version, although upgrades are held`)
    }
    return isMigrated
  }
}
