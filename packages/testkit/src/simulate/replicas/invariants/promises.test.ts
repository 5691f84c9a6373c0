import type { Ballot, Chain } from '@quorate/core/internal/simulation'
import { suite } from 'uvu'
import { throws } from 'uvu/assert'
import { Ballots } from './promises.ts'

const test = suite('invariants of ballots')
const ballot: Ballot = { number: 1, nodeid: 1, incarnation: 0 }
const chainA = 1 as Chain
const chainB = 2 as Chain

test('all replicas that adopt an epoch have the same log up to its base', () => {
  const ballots = new Ballots()

  // Node 1 adopts the epoch with base index 7. The chain is `undefined` if a log starts after the base.
  for (const chain of [undefined, chainA, undefined, chainA]) ballots.onAdopted(1, ballot, 7, chain)

  throws(() => ballots.onAdopted(2, ballot, 7, chainB), /two logs/)
  throws(() => ballots.onAdopted(2, ballot, 8, chainA), /two bases: 7, and 8 at node 2/)
})

test.run()
