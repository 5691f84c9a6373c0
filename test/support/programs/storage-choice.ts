// Opens a voter on Corosync through each function of the API, without a data directory.

import { defineMachine, openReplica } from '@quorate/core'
import { cpgTransport } from '@quorate/cpg-transport'
import { defineService, openNode, startNode } from '@quorate/server'
import { serve } from '../remote.ts'

const machine = defineMachine({ name: 'choice', version: 1, initial: () => ({}), reducers: {} })
const service = defineService({ machine })
const group = 'choice'

const openers = {
  openReplica: (choice: object) => openReplica({ machine, group, transport: cpgTransport(), ...choice }),
  openNode: (choice: object) => openNode(service, { group, transport: cpgTransport(), log: null, ...choice }),
  startNode: (choice: object) => startNode(service, { operator: null, log: null, ...choice }),
}

serve({
  /** Returns `opened`, or the error's message. */
  async open(name: keyof typeof openers, choice: object): Promise<string> {
    try {
      const opened = await openers[name](choice)
      await opened.close()
      return 'opened'
    } catch (error) {
      return (error as Error).message
    }
  },
})
