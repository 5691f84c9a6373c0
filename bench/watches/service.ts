// The service for the `watches` benchmark: a table with keys of the form `TEAM/PERSON/ROW`, which clients
// watch by prefix. Each row holds the time at which its last write was sent, so that a watcher can tell how
// long the change took to arrive.

import { defineMachine, Table } from '@quorate/core'
import { defineService, query } from '@quorate/server'
import { z } from 'zod'

export const port = 8080
export const personsPerTeam = 10
export const rowsPerPerson = 20

const machine = defineMachine({
  name: 'watches',
  version: 1,
  initial: () => ({ rows: new Table<{ sentMs: number }>() }),
  inputs: { addTeam: z.int(), set: z.object({ key: z.string(), sentMs: z.number() }) },
  reducers: {
    addTeam({ rows }, team) {
      for (let person = 0; person < personsPerTeam; person++) {
        for (let row = 0; row < rowsPerPerson; row++) {
          rows.set(`${team}/${person}/${row}`, { sentMs: 0 })
        }
      }
    },

    set({ rows }, { key, sentMs }) {
      rows.set(key, { sentMs })
    },
  },
})

export const service = defineService({
  machine,
  commands: { addTeam: 'client', set: 'client' },
  watches: { rows: query(z.string(), ({ rows }, prefix) => rows.prefix(prefix)) },
})
