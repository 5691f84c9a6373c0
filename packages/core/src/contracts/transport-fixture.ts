// Runs one scenario of the transport contract. The scenario joins its members through a `Fixture`, which
// keeps a `Witness` (a member with its recorded events) for each of them. Once the scenario has passed its
// own assertions, the recordings are also checked against all of the transport's guarantees.

import assert from 'node:assert/strict'
import { messageOf } from '../errors.ts'
import { logViolations } from './transport-checks.ts'
import { describeEvent, memberKey } from './transport-log.ts'
import type { ContractCluster, TransportContractSubject } from './transport-subject.ts'
import { Witness } from './transport-witness.ts'

const nodeCount = 3
const defaultWaitMs = 60_000
const reportedViolationsMax = 10
const reportedEventsMax = 30

type Scenario = (fixture: Fixture) => Promise<void>

/** Scenarios by their test name. */
export type Scenarios = Readonly<Record<string, Scenario>>

/** One member on each of the cluster's three nodes. */
export type Trio = readonly [Witness, Witness, Witness]

/** Gives each scenario a unique group name. */
let scenariosStarted = 0

/** Runs a scenario on a new cluster. If it fails, the error includes the last events of each member. */
export async function runScenario(subject: TransportContractSubject, scenario: Scenario): Promise<void> {
  const cluster = await subject.open(nodeCount)

  scenariosStarted += 1
  const group = `contract-${process.pid}-${scenariosStarted}`
  const fixture = new Fixture(cluster, group, subject.waitMs ?? defaultWaitMs)

  try {
    await scenario(fixture)
    await fixture.checkLogs()
  } catch (cause) {
    throw new Error(`${messageOf(cause)}\n\n${fixture.describeLastEvents()}`, { cause })
  } finally {
    await cluster.close()
  }
}

export class Fixture {
  readonly cluster: ContractCluster
  readonly #group: string
  readonly #waitMs: number
  readonly #witnessesByGroup = new Map<string, Witness[]>()

  constructor(cluster: ContractCluster, group: string, waitMs: number) {
    this.cluster = cluster
    this.#group = group
    this.#waitMs = waitMs
  }

  /** Returns a node's id. Scenarios number the nodes from 1, whatever ids the cluster has given them. */
  nodeid(nodeNumber: number): number {
    const nodeid = this.cluster.nodes[nodeNumber - 1]
    assert.ok(nodeid !== undefined, `The cluster needs ${nodeNumber} nodes (got ${this.cluster.nodes})`)
    return nodeid
  }

  /** Adds a new process to the scenario's group, or to a separate group if `groupSuffix` is set. */
  async join(nodeNumber: number, groupSuffix = ''): Promise<Witness> {
    const group = `${this.#group}${groupSuffix}`
    const member = await this.cluster.join(this.nodeid(nodeNumber), group)
    const witness = new Witness(member, this.#waitMs)

    const others = this.#witnessesByGroup.get(group) ?? []
    this.#witnessesByGroup.set(group, [...others, witness])
    return witness
  }

  /** Joins on each node, and waits until the three members see each other. */
  async joinTrio(): Promise<Trio> {
    const trio: Trio = [await this.join(1), await this.join(2), await this.join(3)]
    await Promise.all(trio.map((witness) => witness.waitForView(trio)))
    return trio
  }

  async checkLogs(): Promise<void> {
    for (const witnesses of this.#witnessesByGroup.values()) {
      await Promise.all(witnesses.map((witness) => witness.refresh()))

      const report = logViolations(witnesses).slice(0, reportedViolationsMax).join('\n')
      assert.equal(report, '', `The logs violate the transport's guarantees:\n${report}`)
    }
  }

  describeLastEvents(): string {
    const witnesses = [...this.#witnessesByGroup.values()].flat()
    const lines: string[] = []

    for (const { self, events } of witnesses) {
      lines.push(`The last of ${events.length} events of ${memberKey(self)}:`)
      for (const event of events.slice(-reportedEventsMax)) lines.push(`  ${describeEvent(event)}`)
    }
    return lines.join('\n')
  }
}
