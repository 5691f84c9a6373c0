// Starts a node as the user `nobody`, prints its URLs, and then tries to start a second node. If either
// fails, it prints the error message.

import { Cmap } from '@quorate/cmap-config'
import { defineMachine } from '@quorate/core'
import { defineService, startNode } from '@quorate/server'
import { becomeNobody } from '../switch-user.ts'

const machine = defineMachine({ name: 'shop', version: 1, initial: () => ({}), reducers: {} })

// Load the native code first, because `nobody` may not be able to read the workspace.
const cmap = await Cmap.open()
await cmap.close()
becomeNobody()

try {
  await using node = await startNode(defineService({ machine }), { inMemory: true })
  console.log(...node.urls)
  await startNode(defineService({ machine }), { inMemory: true })
} catch (error) {
  console.log((error as Error).message)
}
