// A simulated node, which has a Corosync daemon, a clock, perhaps a disk, and at most one process. The node
// starts and stops the daemon and the process, and decides what is lost when they die.
//
// A node's store is the data that it holds: on its disk if it has one, and otherwise in the memory of its
// process. The fault model (`WorldOptions.mayLose`) can veto any fault that would destroy a store.

import { Daemon, type ModelDriver } from '@quorate/core/internal/simulation'
import { NodeClock } from './clock.ts'
import { Disk } from './disk.ts'
import type { Environment } from './environment.ts'
import { Process } from './process.ts'
import { mixSeeds, Random } from './random.ts'
import type { WorldOptions } from './world-options.ts'

export type SlowPart = 'disk' | 'process'

/** Each node counts its process ids up from its node id times this number. */
const pidsPerNode = 1000

/** Maximum number of unsent messages that are lost when a process dies. */
const lostMessagesMax = 2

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

  /** Draws the length of each pause of a slow process; `null` if the process runs at full speed. */
  drawPauseUs: (() => number) | null = null

  readonly #environment: Environment
  readonly #options: WorldOptions
  #pid: number
  #startCount = 0

  /** True after a power loss, because the next process can then get the same process id. */
  #mayReusePid = false

  constructor(nodeid: number, environment: Environment, driver: ModelDriver, options: WorldOptions) {
    this.nodeid = nodeid
    this.#pid = nodeid * pidsPerNode
    this.#environment = environment
    this.#options = options
    this.clock = new NodeClock(environment)

    const hasDisk = options.hasDisk?.(nodeid) ?? true
    this.disk = hasDisk ? new Disk(environment, options.diskLives) : null
    this.daemon = new Daemon(nodeid, driver)
  }

  /** True if a process is running, and neither it nor the daemon nor the disk has any work left. */
  get isIdle(): boolean {
    const { daemon, process, disk } = this
    if (process === null || !daemon.synced) return false

    const isDaemonIdle = daemon.outgoing.length === 0 && daemon.next === daemon.ring.packets.end
    return isDaemonIdle && process.isIdle && (disk === null || disk.isIdle)
  }

  /** Returns the virtual times at which a delay expires or a timer can fire. Some may be in the past. */
  listWakeUpsUs(): number[] {
    const { nodeid, process, disk } = this
    const directSlowUntilUs = this.#environment.direct.slowUntilUs[nodeid] ?? 0
    const timesUs = [this.slowToSendUntilUs, this.slowToReceiveUntilUs, directSlowUntilUs]

    if (disk !== null) timesUs.push(disk.slowUntilUs)
    if (process !== null) {
      const timerUs = Math.max(process.nextTimerUs, process.hungUntilUs)
      timesUs.push(process.daemonHungUntilUs, process.hungUntilUs, timerUs)
    }
    return timesUs
  }

  /** Starts a new process, which joins the group as soon as the daemon is running. */
  startProcess(): void {
    const self = { nodeid: this.nodeid, pid: this.#allocatePid() }
    this.#startCount += 1
    this.#environment.count('process started')

    // A process's random numbers depend only on the seed, the node, and how many processes came before it.
    const nodeSeed = mixSeeds(this.#options.seed, this.nodeid)
    const random = new Random(mixSeeds(nodeSeed, this.#startCount))

    this.process = new Process(this, this.#environment, self, random, this.#options.start)
    this.#environment.log(() => `${self.nodeid}/${self.pid} starts`)
    if (this.daemon.alive) this.daemon.connect(this.process.channel)
  }

  /** Kills the process, if the fault model allows it. Sometimes the disk is lost, too. */
  crash(): void {
    if (this.process === null) return
    if (!this.#mayKillProcess()) {
      this.#environment.count('fault forbidden by the fault model')
      return
    }

    this.#environment.count('process crashed', this.nodeid)
    this.#stopProcess(this.process)
  }

  /** Kills both the daemon and the process, if the fault model allows it. */
  powerOff(): void {
    if (this.process === null && !this.daemon.alive) return
    if (this.process !== null && !this.#mayKillProcess()) {
      this.#environment.count('fault forbidden by the fault model')
      return
    }

    this.#environment.count('power lost', this.nodeid)
    this.killDaemon()
    if (this.process !== null) this.#stopProcess(this.process)
    this.#mayReusePid = true
  }

  /** Called when a process exits voluntarily, which the fault model cannot prevent. */
  onExit(process: Process): void {
    if (process !== this.process) return

    this.#environment.count('process exited on its own', this.nodeid)
    this.#stopProcess(process)
  }

  startDaemon(): void {
    this.#environment.count('daemon started', this.nodeid)
    this.daemon.start()
    if (this.process !== null) this.daemon.connect(this.process.channel)
  }

  killDaemon(): void {
    if (!this.daemon.alive) return

    this.#environment.count('daemon died', this.nodeid)
    this.daemon.die()
    this.process?.channel.daemonDied()
  }

  /** Leaves the node without a quorum in any ring, until `restoreQdevice` is called. */
  loseQdevice(): void {
    this.#environment.count('qdevice lost', this.nodeid)
    this.daemon.setQuorumWithheld(true)
  }

  restoreQdevice(): void {
    if (!this.daemon.isQuorumWithheld) return

    this.#environment.count('qdevice returned', this.nodeid)
    this.daemon.setQuorumWithheld(false)
  }

  /**
   * Slows the disk or the process down until `restoreSpeed` is called.
   *
   * @param drawDelayUs draws the duration of one sync or pause
   */
  slowDown(part: SlowPart, drawDelayUs: () => number): void {
    if (part === 'process') {
      this.drawPauseUs = drawDelayUs
      this.#environment.count('process stays slow', this.nodeid)
    } else if (this.disk !== null) {
      this.disk.drawSyncUs = drawDelayUs
      this.#environment.count('disk stays slow', this.nodeid)
    }
  }

  restoreSpeed(): void {
    this.drawPauseUs = null
    if (this.disk !== null) this.disk.drawSyncUs = null
  }

  /** Cancels all hangs, delays and clock drift, and repairs the disk and the qdevice. Nothing is restarted. */
  repair(): void {
    if (this.process !== null) {
      this.process.hungUntilUs = 0
      this.process.daemonHungUntilUs = 0
    }

    this.slowToSendUntilUs = 0
    this.slowToReceiveUntilUs = 0
    this.restoreSpeed()
    this.clock.drift(1)
    this.disk?.repair()
    this.restoreQdevice()
  }

  #allocatePid(): number {
    const { random, traits } = this.#environment

    if (this.#mayReusePid && random.oneIn(traits.pidReuseOneIn)) {
      this.#environment.count('process id used again')
    } else {
      this.#pid += 1
    }
    return this.#pid
  }

  /** Without a disk, the store dies with the process. */
  #mayKillProcess(): boolean {
    return this.disk !== null || this.#mayLoseStore()
  }

  #mayLoseStore(): boolean {
    return this.#options.mayLose?.(this.nodeid) ?? true
  }

  #stopProcess(process: Process): void {
    process.stop()
    this.process = null
    this.#mayReusePid = false

    // A process that disconnects cleanly gets all its messages out, whereas one that dies loses the last few.
    const lostMessages = this.#environment.random.below(lostMessagesMax + 1)
    const reason = lostMessages === 0 ? 'left' : 'process-died'
    this.daemon.disconnect(process.channel, reason, lostMessages)

    if (this.disk === null) {
      this.#reportLostStore()
    } else {
      this.disk.crash()
      this.#maybeWipe(this.disk)
    }
  }

  #maybeWipe(disk: Disk): void {
    const { random, traits } = this.#environment
    if (!random.oneIn(traits.diskLossOneIn) || !this.#mayLoseStore()) return

    disk.wipe()
    this.#environment.count('disk lost', this.nodeid)
    this.#reportLostStore()
  }

  #reportLostStore(): void {
    this.#environment.count('store lost, on disk or in memory')
    this.#options.storeLost?.(this.nodeid)
  }
}
