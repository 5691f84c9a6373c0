// Faults: which ones a run has, how often they occur, and what each of them does. Each run leaves out some kinds and
// makes others frequent. Such runs find more bugs than runs that have a little of everything ("swarm testing").

import type { Environment } from './environment.ts'
import type { Network } from './network.ts'
import type { Node } from './node.ts'
import { mixSeeds, Random } from './random.ts'
import type { WorldOptions } from './world.ts'

/** The frequency of each kind of fault in `denseFaults`. */
const weights = {
  /** Divides the nodes into up to three parts that cannot reach each other. */
  partition: 14,
  /** Connects all nodes again. */
  heal: 4,
  /** A node forms a separate ring although it reaches others. */
  ringAlone: 3,
  /**
   * Some nodes no longer receive from this node, which still receives from them. Other nodes can pass its messages on.
   * Lasts until the connectivity changes.
   */
  oneWay: 3,
  /** A process dies. */
  crash: 6,
  /** The process and the daemon of a node die together. As in a crash, pending writes can be lost. */
  powerLoss: 3,
  /** Most nodes lose power at the same time. */
  massPowerLoss: 1,
  /** The daemon of a node dies, and its process lives on. */
  daemonDeath: 3,
  /** A process reads nothing for a while, and its events wait. */
  hang: 4,
  /** A daemon hangs, and the others form a ring without it. Its process learns nothing of this for a while. */
  daemonHang: 3,
  /** The direct connections of a node close, or drop all messages without closing. The calm phase does not repair this. */
  directCut: 2,
  directSilent: 2,
  /** Repairs the direct channel of all nodes. */
  directHeal: 3,
  /** A node receives no direct messages for a while. */
  directSlow: 3,
  slowToSend: 3,
  slowToReceive: 3,
  slowDisk: 3,
  /** Each sync of a disk takes long, or a process pauses again and again. Lasts until this fault hits the next node. */
  slowNode: 2,
  fullDisk: 1,
  /** A wall clock jumps by up to a day, forwards or backwards. */
  wallJump: 1,
  /** A monotonic clock changes its rate or leaps ahead, as on some hypervisors. */
  drift: 1,
  /** Calls `WorldOptions.disturb`, which can cause further faults. */
  disturb: 8,
}

export type FaultKind = keyof typeof weights

/** Relative frequency of each kind of fault. 0 switches a kind off. */
export type FaultWeights = { readonly [Kind in keyof typeof weights]: number }

/** The faults that can occur, and their frequency. `…OneIn: 4` means one time in four, and 0 means never. */
export interface FaultPlan {
  readonly weights: FaultWeights
  /** Average number of steps between two faults. Each run draws it from this range. */
  readonly stepsPerFault: readonly [least: number, most: number]
  /** Average virtual length of a step, in microseconds. Each run draws one of these. */
  readonly stepUs: readonly number[]
  /** Maximum number of messages in a node's send queue. Each run draws one of these. */
  readonly queueMessagesMax: readonly number[]
  /**
   * How often a merge of rings loses messages. The first messages in a node's queue then reach only the nodes of its
   * old ring.
   */
  readonly mergeLossOneIn: number
  /** Maximum number of messages of one sender that a merge can lose. */
  readonly mergeLossMax: number
  /**
   * How often a daemon wrongly keeps the processes of a lost node as group members (ghosts). This can happen only if
   * the node is lost while a ring forms.
   */
  readonly ghostOneIn: number
  /** How often a node loses its disk when its process ends, unless `WorldOptions.mayLose` forbids the loss. */
  readonly diskLossOneIn: number
  /** How often the first process after a power loss gets the process id of the one before. */
  readonly pidReuseOneIn: number
  /** How often the direct channel loses a message. */
  readonly directLossOneIn: number
  /** How often a process reads any direct message instead of the oldest. As often, a message comes again later. */
  readonly directDisorderOneIn: number
  /** How often a process that sends a direct message gets no events of the ring for a while. */
  readonly ringLagOneIn: number
  /** True if each run leaves some kinds of faults out and makes others more frequent. */
  readonly swarm: boolean
}

/** All kinds of faults, at a high rate: ten to a hundred in a run of 2,500 steps. */
export const denseFaults: FaultPlan = {
  weights,
  stepsPerFault: [30, 300],
  stepUs: [50, 200, 500, 1000, 2500],
  queueMessagesMax: [1, 4, 1024, 1024],
  mergeLossOneIn: 2,
  mergeLossMax: 4,
  ghostOneIn: 3,
  diskLossOneIn: 6,
  pidReuseOneIn: 4,
  directLossOneIn: 16,
  directDisorderOneIn: 3,
  ringLagOneIn: 4,
  swarm: true,
}

/** A plan with the values that one run has drawn. */
export interface Traits extends Omit<FaultPlan, 'stepsPerFault' | 'stepUs' | 'queueMessagesMax' | 'swarm'> {
  readonly stepsPerFault: number
  readonly stepUs: number
  readonly queueMessagesMax: number
  /** False if the nodes have only the ring. */
  readonly hasDirect: boolean
  /** True if a direct connection stays open after its peer has left the view. R4.10 allows both. */
  readonly keepsDirect: boolean
}

/** With `swarm`, a run multiplies the weight of each kind of fault by one of these. */
const swarmFactors = [0, 1, 1, 4]

export function drawTraits(plan: FaultPlan, seed: number): Traits {
  const random = new Random(mixSeeds(seed, 0x7a17))
  const factor = () => (plan.swarm ? random.pick(swarmFactors) : 1)
  const [least, most] = plan.stepsPerFault
  const drawn = Object.entries(plan.weights).map(([kind, weight]) => [kind, weight * factor()])
  return {
    ...plan,
    weights: Object.fromEntries(drawn) as FaultWeights,
    stepsPerFault: least + random.below(most - least + 1),
    stepUs: random.pick(plan.stepUs),
    queueMessagesMax: random.pick(plan.queueMessagesMax),
    mergeLossOneIn: factor() === 0 ? 0 : plan.mergeLossOneIn,
    ghostOneIn: factor() === 0 ? 0 : plan.ghostOneIn,
    diskLossOneIn: factor() === 0 ? 0 : plan.diskLossOneIn,
    hasDirect: factor() !== 0,
    directLossOneIn: factor() === 0 ? 0 : plan.directLossOneIn,
    directDisorderOneIn: factor() === 0 ? 0 : plan.directDisorderOneIn,
    keepsDirect: random.oneIn(2),
    ringLagOneIn: factor() > 1 ? plan.ringLagOneIn : 0,
  }
}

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
