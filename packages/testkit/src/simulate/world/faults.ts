// Causes the faults of a run's plan (fault-plan.ts).

import type { Environment } from './environment.ts'
import type { FaultKind, FaultWeights } from './fault-plan.ts'
import type { Network } from './network.ts'
import type { Node } from './node.ts'
import type { Random } from './random.ts'
import type { WorldOptions } from './world-options.ts'

/** Draws a kind of fault by the weights. Returns `undefined` if all of them are 0. */
function drawKind(weights: FaultWeights, random: Random): FaultKind | undefined {
  const entries = Object.entries(weights) as [FaultKind, number][]
  let left = random.below(entries.reduce((sum, [, weight]) => sum + weight, 0))
  for (const [kind, weight] of entries) {
    left -= weight
    if (left < 0) return kind
  }
  return undefined
}

const hourMs = 3_600_000
const wallJumpHoursMax = 24
/** One node in this many starts with a wrong wall clock, if the run has the fault `wallJump`. */
const wrongClockOneIn = 3
const leapHoursMax = 24
const clockRates = [0.5, 0.99, 1, 1.01, 2]
/** A node hangs or is slow for at least this many steps, and for up to `slowStepsMore` more. */
const slowStepsLeast = 30
const slowStepsMore = 400
/** A daemon hangs this many times as long, so that the others can commit in a new epoch meanwhile. */
const daemonHangFactor = 4
/** One node in this many keeps its power when most nodes lose it. */
const keepsPowerOneIn = 4

export class FaultInjector {
  readonly #environment: Environment
  readonly #nodes: readonly Node[]
  readonly #network: Network
  readonly #disturb: WorldOptions['disturb']
  readonly #causes: Readonly<Record<FaultKind, (node: Node) => void>> = {
    partition: () => this.#network.partition(),
    heal: () => this.#network.heal(),
    ringAlone: ({ nodeid }) => this.#network.ringAlone(nodeid - 1),
    oneWay: ({ nodeid }) => this.#network.makeOneWay(nodeid - 1),
    crash: (node) => node.crash(),
    powerLoss: (node) => this.#losePower([node]),
    massPowerLoss: () => {
      this.#environment.count('most nodes lost power')
      this.#losePower(this.#nodes.filter(() => !this.#environment.random.oneIn(keepsPowerOneIn)))
    },
    daemonDeath: (node) => {
      node.killDaemon()
      this.#network.refresh()
    },
    hang: ({ nodeid, process }) => {
      if (process === null) return
      process.hungUntilUs = this.#soonUs()
      this.#environment.count('process hung', nodeid)
    },
    daemonHang: ({ nodeid, process }) => {
      if (process === null) return
      process.daemonHungUntilUs = this.#soonUs(daemonHangFactor)
      this.#network.divide(this.#nodes.map((node) => Number(node.nodeid === nodeid)))
      this.#environment.count('daemon hung', nodeid)
    },
    directCut: ({ nodeid }) => this.#breakDirect(nodeid, 'cut'),
    directSilent: ({ nodeid }) => this.#breakDirect(nodeid, 'silent'),
    directHeal: () => this.#environment.direct.states.fill('open'),
    directSlow: ({ nodeid }) => {
      this.#environment.direct.slowUntilUs[nodeid] = this.#soonUs()
      this.#environment.count('direct channel slow', nodeid)
    },
    slowToSend: (node) => {
      node.slowToSendUntilUs = this.#soonUs()
      this.#environment.count('node slow to send', node.nodeid)
    },
    slowToReceive: (node) => {
      node.slowToReceiveUntilUs = this.#soonUs()
      this.#environment.count('node slow to receive', node.nodeid)
    },
    slowDisk: ({ nodeid, disk }) => {
      if (disk === null) return
      disk.slowUntilUs = this.#soonUs()
      this.#environment.count('disk slow', nodeid)
    },
    slowNode: (node) => {
      const part = this.#environment.random.pick(['disk', 'disk', 'process'] as const)
      for (const each of this.#nodes) each.speedUp()
      node.slowDown(part, () => this.#soonUs() - this.#environment.nowUs)
    },
    fullDisk: ({ nodeid, disk }) => {
      if (disk === null) return
      disk.full = true
      this.#environment.count('disk full', nodeid)
    },
    wallJump: ({ nodeid, clock }) => {
      const hours = this.#environment.random.below(2 * wallJumpHoursMax + 1) - wallJumpHoursMax
      clock.jump(hours * hourMs)
      this.#environment.count('wall clock jumped', nodeid)
    },
    drift: ({ nodeid, clock }) => {
      const { random } = this.#environment
      clock.drift(random.pick(clockRates))
      this.#environment.count('clock drifts', nodeid)
      if (!random.oneIn(2)) return
      clock.leap((1 + random.below(leapHoursMax)) * hourMs)
      this.#environment.count('monotonic clock leapt', nodeid)
    },
    disturb: ({ nodeid, process }) => {
      const { random, nowUs } = this.#environment
      if (this.#disturb === undefined || process === null || process.hungUntilUs > nowUs) return
      this.#environment.count('function `disturb` called', nodeid)
      this.#disturb(nodeid, random)
      process.settle()
    },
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

  /** Sets the wall clocks of some nodes before they start. */
  beginWithWrongClocks(): void {
    const { random, traits } = this.#environment
    if (traits.weights.wallJump === 0) return
    for (const node of this.#nodes) if (random.oneIn(wrongClockOneIn)) this.cause('wallJump', node)
  }

  causeRandom(): void {
    const { random, traits } = this.#environment
    const kind = drawKind(traits.weights, random)
    if (kind !== undefined) this.cause(kind, this.#victim())
  }

  cause(kind: FaultKind, node: Node): void {
    this.#environment.mix(node.nodeid, this.#environment.nowUs)
    this.#causes[kind](node)
  }

  repairAll(): void {
    this.#network.heal()
    this.#environment.direct.slowUntilUs.fill(0)
    for (const node of this.#nodes) {
      const { process, clock, disk } = node
      if (process !== null) Object.assign(process, { hungUntilUs: 0, daemonHungUntilUs: 0 })
      node.slowToSendUntilUs = 0
      node.slowToReceiveUntilUs = 0
      node.speedUp()
      clock.drift(1)
      disk?.repair()
    }
  }

  /** Half of the faults hit the node that sent last, because its messages may still be in flight. */
  #victim(): Node {
    const { random, lastSender } = this.#environment
    const sender = this.#nodes[lastSender - 1]
    return sender !== undefined && random.oneIn(2) ? sender : random.pick(this.#nodes)
  }

  #losePower(nodes: readonly Node[]): void {
    for (const node of nodes) node.powerOff()
    this.#network.refresh()
  }

  #breakDirect(nodeid: number, state: 'cut' | 'silent'): void {
    this.#environment.direct.states[nodeid] = state
    this.#environment.count(`direct channel ${state}`, nodeid)
  }

  #soonUs(factor = 1): number {
    const { random, nowUs, traits } = this.#environment
    return nowUs + factor * traits.stepUs * (slowStepsLeast + random.below(slowStepsMore))
  }
}
