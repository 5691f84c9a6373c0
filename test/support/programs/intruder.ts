// A child process that joins the group of `quorate serve` and submits arbitrary commands, bypassing all
// checks in the HTTP interface.

import { openReplica, type Replica } from '@quorate/core'
import { cpgTransport } from '@quorate/cpg-transport'
import { service } from 'quorate'
import { serve } from '../remote.ts'

const { machine } = service

// `submit` normally accepts only reducer names. Make it accept every name, even Quorate's own `$settle`.
Object.assign(machine.functions.reducers, { has: () => true })

/** Set by `join`, which the test calls first. */
let replica: Replica

serve({
  async join() {
    replica = await openReplica({ machine, group: 'quorate', transport: cpgTransport(), role: 'learner' })
    await replica.ready()
  },

  submit(command: string, input: unknown) {
    const commands = replica.submit as Record<string, (input: unknown) => Promise<unknown>>
    return commands[command]?.(input)
  },
})
