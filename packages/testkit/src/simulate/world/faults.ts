// Injects faults into the nodes and the network, and repairs them when the calm phase starts. Each kind of
// fault is described in fault-plan.ts. A fault has no effect if its target is missing, such as the disk of a
// diskless node.

import type { Environment } from './environment.ts'
import type { FaultKind, FaultWeights } from './fault-plan.ts'
import type { Network } from './network.ts'
import type { Node } from './node.ts'
import type { Random } from './random.ts'
import type { WorldOptions } from './world-options.ts'

const hourMs = 3_600_000
const wallJumpHoursMax = 24
const leapHoursMax = 24
const clockRates = [0.5, 0.99, 1, 1.01, 2]

/** One node in this many starts with a wrong wall clock, if `wallJump` is enabled. */
const wrongClockOneIn = 3

/** A hang or slowdown lasts for the minimum number of steps, plus a random part of the spread. */
const delayStepsMin = 30
const delayStepsSpread = 400

/** A daemon hangs this many times as long, which gives the other nodes time to commit in a new epoch. */
const daemonHangFactor = 4

/** One node in this many is spared by a mass power loss. */
const keepsPowerOneIn = 4

/** A lasting slowdown hits the disk twice as often as the process. */
const slowParts = ['disk', 'disk', 'process'] as const

export class FaultInjector {
  readonly #environment: Environment
  readonly #nodes: readonly Node[]
  readonly #network: Network
  readonly #disturb: WorldOptions['disturb']

  readonly #handlers: Readonly<Record<FaultKind, (node: Node) => void>> = {
    partition: () => this.#network.partitionAtRandom(),
    heal: () => this.#network.heal(),
    ringAlone: (node) => this.#network.formRingAlone(node.nodeid),
    oneWay: (node) => this.#network.makeOneWay(node.nodeid),
    crash: (node) => node.crash(),
    powerLoss: (node) => this.#cutPower([node]),
    massPowerLoss: () => this.#cutPowerToMostNodes(),
    daemonDeath: (node) => this.#killDaemon(node),
    hang: (node) => this.#hangProcess(node),
    daemonHang: (node) => this.#hangDaemon(node),
    quorumLoss: (node) => node.loseQdevice(),
    directCut: (node) => this.#breakDirectChannel(node, 'cut'),
    directSilent: (node) => this.#breakDirectChannel(node, 'silent'),
    directHeal: () => this.#environment.direct.states.fill('open'),
    directSlow: (node) => this.#delayDirectChannel(node),
    slowToSend: (node) => this.#delaySending(node),
    slowToReceive: (node) => this.#delayReceiving(node),
    slowDisk: (node) => this.#delayDisk(node),
    slowNode: (node) => this.#slowDownNode(node),
    fullDisk: (node) => this.#fillDisk(node),
    wallJump: (node) => this.#jumpWallClock(node),
    drift: (node) => this.#driftClock(node),
    disturb: (node) => this.#injectCustomFault(node),
  }

  constructor(
    environment: Environment,
    nodes: readonly Node[],
    network: Network,
    disturb: WorldOptions['disturb'],
  ) {
    this.#environment = environment
    this.#nodes = nodes
    this.#network = network
    this.#disturb = disturb
  }

  /** Gives some nodes a wrong wall clock. Call this before their processes start. */
  skewInitialClocks(): void {
    const { random, traits } = this.#environment
    if (traits.weights.wallJump === 0) return

    for (const node of this.#nodes) {
      if (random.oneIn(wrongClockOneIn)) this.inject('wallJump', node)
    }
  }

  injectRandom(): void {
    const { random, traits } = this.#environment
    const kind = drawFaultKind(traits.weights, random)
    if (kind !== undefined) this.inject(kind, this.#drawVictim())
  }

  inject(kind: FaultKind, node: Node): void {
    this.#environment.addToDigest(node.nodeid, this.#environment.nowUs)
    this.#handlers[kind](node)
  }

  /** Heals the network and all nodes. Wrong wall clocks and broken direct channels stay as they are. */
  repair(): void {
    this.#network.heal()
    this.#environment.direct.slowUntilUs.fill(0)
    for (const node of this.#nodes) node.repair()
  }

  /** Half of the faults target the node that sent last, because its messages may still be in flight. */
  #drawVictim(): Node {
    const { random, lastSender } = this.#environment
    const sender = this.#nodes[lastSender - 1]
    return sender !== undefined && random.oneIn(2) ? sender : random.pick(this.#nodes)
  }

  #drawDelayUs(): number {
    const { random, traits } = this.#environment
    return traits.stepUs * (delayStepsMin + random.below(delayStepsSpread))
  }

  // Processes and daemons

  #cutPower(nodes: readonly Node[]): void {
    for (const node of nodes) node.powerOff()
    this.#network.refresh()
  }

  #cutPowerToMostNodes(): void {
    this.#environment.count('most nodes lost power')
    const victims = this.#nodes.filter(() => !this.#environment.random.oneIn(keepsPowerOneIn))
    this.#cutPower(victims)
  }

  #killDaemon(node: Node): void {
    node.killDaemon()
    this.#network.refresh()
  }

  #hangProcess({ nodeid, process }: Node): void {
    if (process === null) return

    process.hungUntilUs = this.#environment.nowUs + this.#drawDelayUs()
    this.#environment.count('process hung', nodeid)
  }

  #hangDaemon({ nodeid, process }: Node): void {
    if (process === null) return

    process.daemonHungUntilUs = this.#environment.nowUs + daemonHangFactor * this.#drawDelayUs()
    this.#network.isolate(nodeid)
    this.#environment.count('daemon hung', nodeid)
  }

  #slowDownNode(victim: Node): void {
    const part = this.#environment.random.pick(slowParts)

    // Only one node at a time stays slow.
    for (const node of this.#nodes) node.restoreSpeed()
    victim.slowDown(part, () => this.#drawDelayUs())
  }

  #injectCustomFault({ nodeid, process }: Node): void {
    if (this.#disturb === undefined || process === null || process.isHung) return

    this.#environment.count('function `disturb` called', nodeid)
    this.#disturb(nodeid, this.#environment.random)
    process.settle()
  }

  // Network

  #breakDirectChannel({ nodeid }: Node, state: 'cut' | 'silent'): void {
    this.#environment.direct.states[nodeid] = state
    this.#environment.count(`direct channel ${state}`, nodeid)
  }

  #delayDirectChannel({ nodeid }: Node): void {
    this.#environment.direct.slowUntilUs[nodeid] = this.#environment.nowUs + this.#drawDelayUs()
    this.#environment.count('direct channel slow', nodeid)
  }

  #delaySending(node: Node): void {
    node.slowToSendUntilUs = this.#environment.nowUs + this.#drawDelayUs()
    this.#environment.count('node slow to send', node.nodeid)
  }

  #delayReceiving(node: Node): void {
    node.slowToReceiveUntilUs = this.#environment.nowUs + this.#drawDelayUs()
    this.#environment.count('node slow to receive', node.nodeid)
  }

  // Disks and clocks

  #delayDisk({ nodeid, disk }: Node): void {
    if (disk === null) return

    disk.slowUntilUs = this.#environment.nowUs + this.#drawDelayUs()
    this.#environment.count('disk slow', nodeid)
  }

  #fillDisk({ nodeid, disk }: Node): void {
    if (disk === null) return

    disk.isFull = true
    this.#environment.count('disk full', nodeid)
  }

  #jumpWallClock({ nodeid, clock }: Node): void {
    const hours = this.#environment.random.below(2 * wallJumpHoursMax + 1) - wallJumpHoursMax
    clock.jump(hours * hourMs)
    this.#environment.count('wall clock jumped', nodeid)
  }

  #driftClock({ nodeid, clock }: Node): void {
    const { random } = this.#environment
    clock.drift(random.pick(clockRates))
    this.#environment.count('clock drifts', nodeid)

    if (random.oneIn(2)) {
      const hours = 1 + random.below(leapHoursMax)
      clock.leap(hours * hourMs)
      this.#environment.count('monotonic clock leapt', nodeid)
    }
  }
}

/** Draws a kind of fault in proportion to its weight. Returns `undefined` if all weights are 0. */
function drawFaultKind(weights: FaultWeights, random: Random): FaultKind | undefined {
  const entries = Object.entries(weights) as [FaultKind, number][]
  const totalWeight = entries.reduce((sum, [, weight]) => sum + weight, 0)

  let remaining = random.below(totalWeight)
  for (const [kind, weight] of entries) {
    remaining -= weight
    if (remaining < 0) return kind
  }
  return undefined
}
