// Runs a node of the group that the argument names, until its standard input closes. Prints each change of
// the problem that concerns containers.

import { once } from 'node:events'
import { defineMachine } from '@quorate/core'
import { defineService, startNode } from '@quorate/server'

const name = `${process.argv[2]}`
const machine = defineMachine({ name, version: 1, initial: () => ({}), reducers: { touch() {} } })
await using node = await startNode(defineService({ machine }), { log: null })
await node.replica.submit.touch()
console.log(`process ${process.pid} commits`)
let last = 'none'
setInterval(() => {
  const found = node.service.status.problems.find(({ code }) => code === 'voters-unprotected')?.code ?? 'none'
  if (found !== last) console.log(`problems: ${found}`)
  last = found
}, 100).unref()
await once(process.stdin.resume(), 'end')
