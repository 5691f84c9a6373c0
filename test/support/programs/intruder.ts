// A member of the group of `quorate serve` that submits any command. It bypasses all checks of the HTTP
// interface.

import { openReplica, type Replica } from '@quorate/core'
import { cpgTransport } from '@quorate/cpg-transport'
import { service } from 'quorate'
import { serve } from '../remote.ts'

const { machine } = service
// `submit` accepts only names of reducers. This change makes it accept every name, even Quorate's own
// `$settle`.
Object.assign(machine.functions.reducers, { has: () => true })

let replica: Replica

serve({
  async join() {
    replica = await openReplica({ machine, group: 'quorate', transport: cpgTransport(), role: 'learner' })
    await replica.ready()
  },
  submit: (command: string, input: unknown) =>
    (replica.submit as Record<string, (input: unknown) => Promise<unknown>>)[command]?.(input),
})
