// One simulated node: a daemon, a clock, perhaps a disk, and at most one process. The node starts and ends
// daemon and process, and decides what is lost with them.

import { Daemon, type ModelDriver } from '@quorate/core/internal/simulation'
import { NodeClock } from './clock.ts'
import { Disk } from './disk.ts'
import type { Environment } from './environment.ts'
import { Process } from './process.ts'
import { mixSeeds, Random } from './random.ts'
import type { WorldOptions } from './world-options.ts'

export type SlowPart = 'disk' | 'process'

export class Node {
  readonly nodeid: number
  readonly daemon: Daemon
  readonly clock: NodeClock
  readonly disk: Disk | null
  process: Process | null = null
  /** Virtual time until which the node sends nothing. */
  slowToSendUntilUs = 0
  /** Virtual time until which the node receives nothing. */
  slowToReceiveUntilUs = 0
  /**
   * Draws the time in microseconds for which the process pauses whenever it has done its work. `null` if it
   * does not.
   */
  drawPauseUs: (() => number) | null = null
  readonly #environment: Environment
  readonly #options: WorldOptions
  #pid: number
  #lives = 0
  /** True after a power loss, because the next process can then get the same process id. */
  #pidIsFree = false

  constructor(nodeid: number, environment: Environment, driver: ModelDriver, options: WorldOptions) {
    this.nodeid = nodeid
    this.#pid = nodeid * 1000
    this.#environment = environment
    this.#options = options
    this.clock = new NodeClock(environment)
    const hasDisk = options.hasDisk?.(nodeid) ?? true
    this.disk = hasDisk ? new Disk(environment, options.diskLives) : null
    this.daemon = new Daemon(nodeid, driver)
  }

  /** Starts a new process. It joins the group as soon as a daemon runs. */
  start(): void {
    const { traits } = this.#environment
    if (this.#pidIsFree && this.#environment.random.oneIn(traits.pidReuseOneIn)) {
      this.#environment.count('process id used again')
    } else {
      this.#pid += 1
    }
    this.#lives += 1
    this.#environment.count('process started')
    const self = { nodeid: this.nodeid, pid: this.#pid }
    // The random numbers depend only on the seed, the node, and how many processes the node has had.
    const random = new Random(mixSeeds(mixSeeds(this.#options.seed, this.nodeid), this.#lives))
    this.process = new Process(this, this.#environment, self, random, this.#options.start)
    this.#environment.note(() => `${self.nodeid}/${self.pid} starts`)
    if (this.daemon.alive) this.daemon.connect(this.process.channel)
  }

  /** Kills the process, if the fault model allows it. Sometimes the disk is lost, too. */
  crash(): void {
    if (this.process === null || !this.#mayEnd()) return
    this.#environment.count('process crashed', this.nodeid)
    this.#end()
  }

  /** Ends the process, the daemon and all pending writes, if the fault model allows it. */
  powerOff(): void {
    if (this.process === null && !this.daemon.alive) return
    if (this.process !== null && !this.#mayEnd()) return
    this.#environment.count('power lost', this.nodeid)
    this.killDaemon()
    if (this.process !== null) this.#end()
    this.#pidIsFree = true
  }

  /** @param drawUs draws the duration of one sync or pause */
  slowDown(part: SlowPart, drawUs: () => number): void {
    if (part === 'process') this.drawPauseUs = drawUs
    else if (this.disk === null) return
    else this.disk.drawSyncUs = drawUs
    this.#environment.count(`${part} stays slow`, this.nodeid)
  }

  speedUp(): void {
    this.drawPauseUs = null
    if (this.disk !== null) this.disk.drawSyncUs = null
  }

  killDaemon(): void {
    if (!this.daemon.alive) return
    this.#environment.count('daemon died', this.nodeid)
    this.daemon.die()
    this.process?.channel.daemonDied()
  }

  startDaemon(): void {
    this.#environment.count('daemon started', this.nodeid)
    this.daemon.start()
    if (this.process !== null) this.daemon.connect(this.process.channel)
  }

  /**
   * Returns whether the process may end now. A node without a disk loses its store when the process ends, so
   * `mayLose` must allow the loss.
   */
  #mayEnd(): boolean {
    if (this.disk !== null || this.#options.mayLose?.(this.nodeid) !== false) return true
    this.#environment.count('fault forbidden by the fault model')
    return false
  }

  exited(process: Process): void {
    if (process !== this.process) return
    this.#environment.count('process exited on its own', this.nodeid)
    this.#end()
  }

  #end(): void {
    const process = this.process as Process
    process.end()
    this.process = null
    this.#pidIsFree = false
    const lost = this.#environment.random.below(3)
    // A process that closes sends all its messages. A process that dies loses one or two messages that still
    // wait.
    this.daemon.disconnect(process.channel, lost === 0 ? 'left' : 'process-died', lost)
    this.disk?.crash()
    this.#loseStore()
  }

  #loseStore(): void {
    const { random, traits } = this.#environment
    if (this.disk !== null) {
      if (!random.oneIn(traits.diskLossOneIn) || this.#options.mayLose?.(this.nodeid) === false) return
      this.disk.wipe()
      this.#environment.count('disk lost', this.nodeid)
    }
    this.#environment.count('store lost, on disk or in memory')
    this.#options.storeLost?.(this.nodeid)
  }
}
