// Chooses what happens next in a simulated world. All of a node's work is divided into small actions, such as
// receiving packets or completing writes, and performing them in random order explores their interleavings.
//
// Every method that attempts an action returns whether there was anything to do.

import type { Environment } from './environment.ts'
import type { Network } from './network.ts'
import type { Node } from './node.ts'
import type { WorldOptions } from './world-options.ts'

/** The relative frequency of each action. */
const actionWeights = {
  /** The daemon holds the ring's token and sends packets. */
  send: 17,
  /** The daemon receives packets. */
  receive: 27,
  /** The process handles some events, some completed writes, or a timer. */
  turn: 34,
  /** The daemon agrees on the group's members with the other daemons of its new ring. */
  sync: 5,
  /** The disk completes some writes. */
  write: 9,
  /** A dead process or daemon starts again, or a lost qdevice returns. */
  restart: 2,
  /** The daemon checks whether its ring still matches the network. */
  reform: 3,
  /** The node's client makes requests. */
  client: 4,
} as const

export type Action = keyof typeof actionWeights

/** Lists each action as often as its weight says, so that a uniform pick is a weighted choice. */
const weightedActions = (Object.keys(actionWeights) as Action[]).flatMap((action) =>
  Array<Action>(actionWeights[action]).fill(action),
)

/** Actions that complete work in flight. Virtual time may skip ahead only if none of them is possible. */
const inFlightActions: readonly Action[] = ['turn', 'receive', 'send', 'sync', 'write']

/** In the calm phase, nodes and rings must also recover before time skips ahead. */
const calmActions: readonly Action[] = [...inFlightActions, 'restart', 'reform']

/** In the faulty phase, only one in this many attempts to restart a process or daemon succeeds. */
const restartOneIn = 4

const randomAttemptsMax = 8
const packetsPerTokenMax = 4
const writesPerActionMax = 4

export class Scheduler {
  readonly #environment: Environment
  readonly #nodes: readonly Node[]
  readonly #network: Network
  readonly #client: WorldOptions['client']

  constructor(
    environment: Environment,
    nodes: readonly Node[],
    network: Network,
    client: WorldOptions['client'],
  ) {
    this.#environment = environment
    this.#nodes = nodes
    this.#network = network
    this.#client = client
  }

  /** Performs one action. Tries a few at random, and then falls back to a systematic search. */
  performAny(): boolean {
    const { random } = this.#environment

    for (let attempt = 0; attempt < randomAttemptsMax; attempt++) {
      const hasActed = this.perform(random.pick(weightedActions), random.pick(this.#nodes))
      if (hasActed) return true
    }

    return this.#performFirstPossible()
  }

  perform(action: Action, node: Node): boolean {
    switch (action) {
      case 'send':
        return this.#sendPackets(node)
      case 'receive':
        return this.#receivePackets(node)
      case 'turn':
        return node.process?.runTurn() ?? false
      case 'sync':
        return this.#syncMembers(node)
      case 'write':
        return this.#completeWrites(node)
      case 'restart':
        return this.#restart(node)
      case 'reform':
        return this.#network.reform(node.nodeid)
      case 'client':
        return this.#callClient(node)
    }
  }

  #performFirstPossible(): boolean {
    const { random, isCalm } = this.#environment
    const actions = isCalm ? calmActions : inFlightActions
    const nodeCount = this.#nodes.length
    const firstIndex = random.below(nodeCount)

    for (const action of actions) {
      for (let offset = 0; offset < nodeCount; offset++) {
        const node = this.#nodes[(firstIndex + offset) % nodeCount] as Node
        const hasActed = this.perform(action, node)
        if (hasActed) return true
      }
    }
    return false
  }

  #sendPackets({ daemon, slowToSendUntilUs }: Node): boolean {
    const { random, nowUs } = this.#environment
    if (!daemon.synced || daemon.outgoing.length === 0 || slowToSendUntilUs > nowUs) return false

    const packetCount = 1 + random.below(packetsPerTokenMax)
    for (let sent = 0; sent < packetCount; sent++) daemon.order()
    return true
  }

  #receivePackets({ nodeid, slowToReceiveUntilUs }: Node): boolean {
    if (slowToReceiveUntilUs > this.#environment.nowUs) return false
    return this.#network.receive(nodeid)
  }

  #syncMembers({ daemon }: Node): boolean {
    if (!daemon.alive || daemon.synced) return false

    daemon.sync()
    return true
  }

  #completeWrites({ disk, process }: Node): boolean {
    if (disk === null || process === null || disk.isIdle) return false

    const completed = disk.complete(1 + this.#environment.random.below(writesPerActionMax))
    process.onWritesCompleted(completed)
    return completed.length > 0
  }

  #restart(node: Node): boolean {
    const { isCalm, random } = this.#environment
    if (node.process !== null && node.daemon.alive && !node.daemon.isQuorumWithheld) return false
    if (!isCalm && !random.oneIn(restartOneIn)) return false

    if (node.process === null) {
      node.startProcess()
    } else if (!node.daemon.alive) {
      node.startDaemon()
      this.#network.refresh()
    } else {
      node.restoreQdevice()
    }
    return true
  }

  #callClient({ nodeid, process }: Node): boolean {
    if (this.#client === undefined || this.#environment.isCalm) return false
    if (process === null || process.isHung) return false

    this.#environment.count('client called')
    this.#client(nodeid, this.#environment.random)
    process.settle()
    return true
  }
}
