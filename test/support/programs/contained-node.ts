// Runs a node until stdin closes, for tests of nodes in containers. The argument is the group's name. Prints
// a line whenever the `voters-unprotected` problem appears or disappears.

import { once } from 'node:events'
import { defineMachine } from '@quorate/core'
import { defineService, startNode } from '@quorate/server'

const pollIntervalMs = 100

const name = `${process.argv[2]}`
const machine = defineMachine({ name, version: 1, initial: () => ({}), reducers: { touch() {} } })

await using node = await startNode(defineService({ machine }), { inMemory: true, log: null })
await node.replica.submit.touch()
console.log(`process ${process.pid} commits`)

let lastCode = 'none'
setInterval(() => {
  const problem = node.service.status.problems.find(({ code }) => code === 'voters-unprotected')
  const currentCode = problem?.code ?? 'none'

  if (currentCode !== lastCode) console.log(`problems: ${currentCode}`)
  lastCode = currentCode
}, pollIntervalMs).unref()

await once(process.stdin.resume(), 'end')
