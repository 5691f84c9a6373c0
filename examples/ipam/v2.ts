// Version 2 of the IP address allocator, where a pool can have several ranges. The group keeps running v1.ts
// until every node has this build, and then calls `migrate`, so these reducers see only the new state.

import { defineMachine, Table } from '@quorate/core'
import { defineService } from '@quorate/server'
import * as v1 from './v1.ts'

const rangesPerPoolMax = 100

const { definition } = v1.machine

export const machine = defineMachine({
  ...definition,
  version: 2,
  previous: v1.machine,
  initial: () => ({
    pools: new Table<{ ranges: v1.Range[]; webhook: string | undefined }>(),
    leases: v1.newLeases(),
  }),
  migrate: ({ pools, leases }) => ({
    pools: new Table([...pools].map(([name, { range, webhook }]) => [name, { ranges: [range], webhook }])),
    leases,
  }),
  rejections: [...definition.rejections, 'too-many-ranges'],
  inputs: { ...definition.inputs, addRange: v1.newPool.pick({ name: true, range: true }) },
  reducers: {
    // These two do not depend on the shape of a pool.
    renew: definition.reducers.renew,
    release: definition.reducers.release,

    createPool({ pools }, { name, range, webhook }, ctx) {
      if (pools.has(name)) throw ctx.rejection('pool-exists', `There is a pool '${name}' already`)
      pools.set(name, { ranges: [range], webhook })
    },

    addRange({ pools }, { name, range }, ctx) {
      const pool = pools.get(name)
      if (pool === undefined) throw ctx.rejection('no-such-pool', `There is no pool '${name}'`)
      if (pool.ranges.length === rangesPerPoolMax) {
        throw ctx.rejection('too-many-ranges', `A pool can have ${rangesPerPoolMax} ranges`)
      }

      pools.update(name, ({ ranges }) => {
        ranges.push(range)
      })
    },

    allocate({ pools, leases }, request, ctx) {
      const pool = pools.get(request.pool)
      if (pool === undefined) throw ctx.rejection('no-such-pool', `There is no pool '${request.pool}'`)
      return v1.grant(leases, pool.ranges, request, ctx)
    },
  },
})

const { commands, queries } = v1.service.definition

export const service = defineService({
  ...v1.service.definition,
  machine,
  previous: v1.service,
  commands: { ...commands, addRange: 'operator' },
  queries: {
    ...queries,
    pools: ({ pools }) => new Map([...pools].map(([name, { ranges }]) => [name, ranges])),
  },
})
