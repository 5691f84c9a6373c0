// Helpers for tests of the `votequorum` policy. Every ring is quorate, as with `two_node`.

import * as assert from 'uvu/assert'
import type { VoterSet } from '../../model/group.ts'
import { Ensemble, type Protocol } from '../ensemble.test-support.ts'

export const voters: VoterSet = { nodeids: [1, 2], policy: 'votequorum' }

/** Two voters that have committed the word `both`. */
export function pair(protocol?: Protocol): Ensemble {
  const ensemble = Ensemble.started({ voters, protocol }, 1, 2)

  meet(ensemble, [1, 2])
  ensemble.submit(1, 'both')
  ensemble.deliver()

  assert.is(ensemble.words(2), 'both')

  ensemble.takeTranscript()
  return ensemble
}

/** Forms a ring of each list of nodes, and lets a second pass. */
export function meet(ensemble: Ensemble, ...rings: readonly (readonly number[])[]): void {
  ensemble.view(...rings)
  for (const ids of rings) ensemble.quorum(ids, true)
  ensemble.pass(1000)
}

/** Reports to member `id` that a node was fenced, and lets a second pass. */
export function fence(ensemble: Ensemble, id: number, nodeid: number, agoMs = 0): void {
  ensemble.input(id, { type: 'fenced', nodeid, agoMs })
  ensemble.pass(1000)
}

export const isPrimary = (ensemble: Ensemble, id: number): boolean => ensemble.actor(id).state.active
