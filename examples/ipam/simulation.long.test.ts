// Runs the allocator in simulated clusters with faults. Every other run starts on version 1 and is upgraded.

import { simulate } from '@quorate/testkit'
import { test } from 'uvu'
import { ok } from 'uvu/assert'
import { machine } from './v2.ts'

const lan = { name: 'lan', range: { network: '10.0.0', first: 1, last: 5 } }
const request = { pool: 'lan', owner: 'ann', forMs: 2_000 }

test("no lease lies outside its pool's ranges, before or after the upgrade", () => {
  const { events } = simulate(machine, {
    seeds: 10,
    previous: {
      client({ submit, random, waiting }) {
        if (waiting > 3) return
        if (random.oneIn(5)) {
          submit('createPool', lan)
        } else {
          submit('allocate', request).andThen((lease, { submit }) =>
            submit('renew', { ...lease, forMs: 500 }),
          )
        }
      },
    },
    client({ submit, random, waiting }) {
      if (waiting > 3) return
      if (random.oneIn(5)) {
        submit('createPool', lan)
      } else if (random.oneIn(20)) {
        submit('addRange', { ...lan, range: { ...lan.range, network: `10.0.${random.below(4)}` } })
      } else {
        submit('allocate', request).andThen((lease, { submit }) => submit('release', lease))
      }
    },
    invariant(replicas) {
      for (const { state } of replicas) {
        for (const [address, { pool }] of state.leases) {
          if (!state.pools.get(pool)?.ranges.some(({ network }) => address.startsWith(`${network}.`))) {
            return `${address} is not in the pool ${pool}`
          }
        }
      }
      return undefined
    },
  })

  ok(Number(events['write confirmed']) > 100)
})

test.run()
