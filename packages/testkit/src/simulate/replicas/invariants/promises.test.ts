import type { Ballot, Chain } from '@quorate/core/internal/simulation'
import { suite } from 'uvu'
import { throws } from 'uvu/assert'
import { Ballots } from './promises.ts'

const test = suite('invariants of ballots')
const ballot: Ballot = { number: 1, nodeid: 1, incarnation: 0 }
const a = 1 as Chain
const b = 2 as Chain

test('all replicas that adopt an epoch have the same log up to its base', () => {
  const ballots = new Ballots()

  // The chain is `undefined` if a replica's log starts after the base.
  for (const chain of [undefined, a, undefined, a]) ballots.onAdopted(1, ballot, 7, chain)

  throws(() => ballots.onAdopted(2, ballot, 7, b), /two logs/)
  throws(() => ballots.onAdopted(2, ballot, 8, a), /two bases: 7, and 8 at node 2/)
})

test.run()
