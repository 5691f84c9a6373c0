// Decides which build each node runs, where a build is one version of the machine.
//
// The group is upgraded under load, a few nodes at a time. Occasionally a node is downgraded instead, which
// may leave it unable to run the version that the group has agreed on (R5.33, R5.34).

import type { Machine } from '@quorate/core/internal/simulation'
import type { Random } from '../world/random.ts'
import type { World } from '../world/world.ts'
import type { Census } from './census.ts'

const downgradeOneIn = 3
const concurrentUpgradesMax = 3

interface Run {
  readonly census: Census

  /** Available from the first step on. */
  readonly world: World
}

export class Builds {
  readonly #machines: readonly Machine[]
  readonly #run: Run

  /** Each node's build, as an index into `#machines`. Nodes without an entry run the oldest build. */
  readonly #indexByNode = new Map<number, number>()

  /** @param machines the versions of the machine, oldest first */
  constructor(machines: readonly Machine[], run: Run) {
    this.#machines = machines
    this.#run = run
  }

  get newest(): Machine {
    return this.#machines[this.#newestIndex] as Machine
  }

  installedOn(nodeid: number): Machine {
    return this.#machines[this.#indexOf(nodeid)] as Machine
  }

  areNewest(nodeids: Iterable<number>): boolean {
    return [...nodeids].every((nodeid) => this.#indexOf(nodeid) === this.#newestIndex)
  }

  /** Either downgrades one node, or upgrades a few of the nodes that are furthest behind, by one version. */
  replaceAtRandom(nodeids: readonly number[], random: Random): void {
    if (this.#machines.length === 1) return

    const nodeToDowngrade = random.oneIn(downgradeOneIn) ? random.pick(nodeids) : undefined
    if (nodeToDowngrade !== undefined && this.#indexOf(nodeToDowngrade) > 0) {
      this.#run.census.count('build downgraded')
      this.#tryReplace(nodeToDowngrade, this.#indexOf(nodeToDowngrade) - 1)
      return
    }

    const oldestIndex = Math.min(...nodeids.map((nodeid) => this.#indexOf(nodeid)))
    const oldestNodes = nodeids.filter((nodeid) => this.#indexOf(nodeid) === oldestIndex)
    for (let count = 0; count < concurrentUpgradesMax; count++) {
      this.#tryReplace(random.pick(oldestNodes), oldestIndex + 1)
    }
  }

  /** Installs the newest build on the first outdated node that the fault model allows to restart. */
  upgradeNext(nodeids: Iterable<number>): void {
    for (const nodeid of nodeids) {
      if (this.#indexOf(nodeid) === this.#newestIndex) continue

      const isReplaced = this.#tryReplace(nodeid, this.#newestIndex)
      if (isReplaced) return
    }
  }

  /** Installs the newest build on a node that cannot start because its build is too old for its data. */
  installNewest(nodeid: number): void {
    this.#run.census.count('build too old for its storage')
    this.#indexByNode.set(nodeid, this.#newestIndex)
  }

  get #newestIndex(): number {
    return this.#machines.length - 1
  }

  #indexOf(nodeid: number): number {
    return this.#indexByNode.get(nodeid) ?? 0
  }

  /** Kills a node's process, so that it restarts with another build. Returns whether that was possible. */
  #tryReplace(nodeid: number, buildIndex: number): boolean {
    const { world, census } = this.#run
    if (buildIndex > this.#newestIndex) return false

    // The process survives if the fault model forbids the crash.
    world.injectFault('crash', nodeid)
    if (world.isRunning(nodeid)) return false

    this.#indexByNode.set(nodeid, buildIndex)
    census.count('build replaced')
    return true
  }
}
