// A user's service that behaves like a typical application. notes.ts builds it in several variants.

import { defineMachine } from '@quorate/core'
import { defineService, serve } from '@quorate/server'
import { z } from 'zod'

if (process.env['JWT_SECRET'] !== 'top #secret') throw new Error('JWT_SECRET is not set')

// Keeps the event loop alive, as a database client would.
setInterval(() => {}, 1_000)

const first = defineMachine({
  name: 'notes',
  version: 1,
  initial: () => ({ count: 0 }),
  inputs: { add: z.void() },
  reducers: { add: (state) => ++state.count },
})
const v1 = defineService({ machine: first, commands: { add: 'client' } })

const second = defineMachine({ ...first.definition, version: 2, previous: first, migrate: (old) => old })
const v2 = defineService({ machine: second, previous: v1, commands: { add: 'client' } })

export const serveNotes = (version: 1 | 2): Promise<void> => (version === 1 ? serve(v1) : serve(v2))
