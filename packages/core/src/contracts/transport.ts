// The test suite for implementations of the transport port. docs/internals/corosync.md shows how to run it.

import type { Transport, TransportEvent } from '../ports/transport.ts'
import { listAcceptedMistakes } from './transport-arguments.ts'
import {
  killScenarios,
  membershipScenarios,
  orderScenarios,
  partitionScenarios,
  restartScenarios,
} from './transport-cases.ts'
import { runScenario } from './transport-fixture.ts'
import type { ContractMember, TransportContractSubject } from './transport-subject.ts'

export type * from './transport-subject.ts'

/** A single test, independent of any test framework. It fails by rejecting. */
export interface ContractCase {
  readonly name: string
  run(): Promise<void>
}

/**
 * Returns tests for the guarantees of {@link Transport}, to run with any test framework. Each test opens a
 * cluster of three nodes, and ends by checking the events of all members. A failure also shows the last
 * events of each member.
 *
 * ```ts
 * for (const { name, run } of transportContract(subject)) test(name, run)
 * ```
 */
export function transportContract(subject: TransportContractSubject): ContractCase[] {
  const suites = [orderScenarios, membershipScenarios]
  if (subject.abilities.includes('kill')) suites.push(killScenarios)
  if (subject.abilities.includes('partition')) suites.push(partitionScenarios)
  if (subject.abilities.includes('restart')) suites.push(restartScenarios)

  return suites
    .flatMap((suite) => Object.entries(suite))
    .map(([name, scenario]) => ({ name, run: () => runScenario(subject, scenario) }))
}

/** Implements `ContractCluster.join` for a cluster whose nodes all live in this process. */
export async function joinAsContractMember(transport: Transport, group: string): Promise<ContractMember> {
  const events: TransportEvent[] = []
  const channel = await transport.join(group, (event) => events.push(event))

  return {
    self: channel.self,
    messageBytesMax: channel.messageBytesMax,
    send: async (messages) => {
      for (const [index, bytes] of messages.entries()) {
        const isAccepted = channel.send(bytes)
        if (!isAccepted) return index
      }
      return messages.length
    },
    listAcceptedMistakes: (otherGroup) => listAcceptedMistakes(transport, otherGroup),
    events: async (from) => events.slice(from),
    close: () => channel.close(),
  }
}
