// Reusable barriers. A round completes when enough parties have arrived, and the next round starts immediately.

import { defineMachine, Table } from '@quorate/core'
import { defineService, query } from '@quorate/server'
import { z } from 'zod'

const name = z.string().min(1).max(100)

const machine = defineMachine({
  name: 'barrier',
  version: 1,
  initial: () => ({ barriers: new Table<{ round: number; parties: number; arrived: readonly string[] }>() }),
  rejections: ['parties-differ'],
  inputs: { arrive: z.object({ barrier: name, party: name, parties: z.int().min(1).max(1_000) }) },
  reducers: {
    /** Counts a party once per round, even if it restarts and arrives again. Returns the round. */
    arrive({ barriers }, { barrier, party, parties }, ctx) {
      const current = barriers.get(barrier) ?? { round: 1, parties, arrived: [] }
      if (current.parties !== parties)
        throw ctx.rejection('parties-differ', `'${barrier}' has ${current.parties} parties (got ${parties})`)
      const { round } = current
      const arrived = [...new Set([...current.arrived, party])]
      if (arrived.length < parties) barriers.set(barrier, { round, parties, arrived })
      else barriers.set(barrier, { round: round + 1, parties, arrived: [] })
      return round
    },
  },
})

export const service = defineService({
  machine,
  commands: { arrive: 'client' },
  watches: { round: query(name, ({ barriers }, barrier) => barriers.get(barrier)?.round ?? 1) },
})
