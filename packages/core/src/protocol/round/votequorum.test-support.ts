// Helpers for tests of the `votequorum` policy. Every ring is quorate, as with `two_node`.

import * as assert from 'uvu/assert'
import type { VoterSet } from '../../model/group.ts'
import { Ensemble, type Protocol } from '../ensemble.test-support.ts'

export const voters: VoterSet = { nodeids: [1, 2], policy: 'votequorum' }

/** Time for the protocol to react to an event. */
const settleMs = 1000

/** Creates two voters that have committed the word `both`. */
export function pair(protocol?: Protocol): Ensemble {
  const ensemble = Ensemble.started({ voters, protocol }, 1, 2)

  meet(ensemble, [1, 2])
  ensemble.submit(1, 'both')
  ensemble.deliver()

  assert.is(ensemble.words(2), 'both')

  ensemble.takeTranscript()
  return ensemble
}

/** Forms a quorate ring from each list of nodes, and lets the group settle. */
export function meet(ensemble: Ensemble, ...rings: readonly (readonly number[])[]): void {
  ensemble.view(...rings)
  for (const ids of rings) ensemble.quorum(ids, true)
  ensemble.pass(settleMs)
}

/** Reports to member `id` that a node was fenced, and lets the group settle. */
export function fence(ensemble: Ensemble, id: number, nodeid: number, agoMs = 0): void {
  ensemble.input(id, { type: 'fenced', nodeid, agoMs })
  ensemble.pass(settleMs)
}

export const isPrimary = (ensemble: Ensemble, id: number): boolean => ensemble.actor(id).state.active
