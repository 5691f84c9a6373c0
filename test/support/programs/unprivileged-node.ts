// Starts a node as the user nobody, who may not be able to read the sources. Prints its URLs, and starts a
// second one. Prints the first error.

import { Cmap } from '@quorate/cmap-config'
import { defineMachine } from '@quorate/core'
import { defineService, startNode } from '@quorate/server'
import { becomeNobody } from '../switch-user.ts'

const machine = defineMachine({ name: 'shop', version: 1, initial: () => ({}), reducers: {} })
// Loads the native code.
await (await Cmap.open()).close()
becomeNobody()
try {
  await using node = await startNode(defineService({ machine }))
  console.log(...node.urls)
  await startNode(defineService({ machine }))
} catch (error) {
  console.log((error as Error).message)
}
