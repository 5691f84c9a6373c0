// Version 2 of the allocator: a pool can grow by further ranges. This file knows only the new shape of the state. Until
// all nodes have this program, the group runs v1.ts.

import { defineMachine, Table } from '@quorate/core'
import { defineService, query } from '@quorate/server'
import { z } from 'zod'
import * as v1 from './v1.ts'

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
    renew: definition.reducers.renew,
    release: definition.reducers.release,
    createPool({ pools }, { name, range, webhook }, ctx) {
      if (pools.has(name)) throw ctx.rejection('pool-exists', `There is a pool '${name}' already`)
      pools.set(name, { ranges: [range], webhook })
    },
    addRange({ pools }, { name, range }, ctx) {
      const pool = pools.get(name)
      if (pool === undefined) throw ctx.rejection('no-such-pool', `There is no pool '${name}'`)
      if (pool.ranges.length === 100) throw ctx.rejection('too-many-ranges', 'A pool can have 100 ranges')
      pools.update(name, ({ ranges }) => void ranges.push(range))
    },
    allocate({ pools, leases }, request, ctx) {
      const pool = pools.get(request.pool)
      if (pool === undefined) throw ctx.rejection('no-such-pool', `There is no pool '${request.pool}'`)
      return v1.grant(leases, pool.ranges, request, ctx)
    },
  },
})

export const service = defineService({
  machine,
  previous: v1.service,
  commands: {
    allocate: 'client',
    renew: 'client',
    release: 'client',
    createPool: 'operator',
    addRange: 'operator',
  },
  queries: {
    leasesOf: query(z.string(), ({ leases }, owner) =>
      [...leases.where('owner', owner)].map(([, lease]) => lease),
    ),
    pools: ({ pools }) => new Map([...pools].map(([name, { ranges }]) => [name, ranges])),
  },
  watches: { leases: (state) => state.leases },
  events: 'reader',
  perform: { notify: v1.notify },
})
