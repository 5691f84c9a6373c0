import { MemoryNetwork, openReplica } from '@quorate/core'
import { machine } from './sum.ts'

const network = new MemoryNetwork({ nodes: [1, 2, 3] })
const open = (node: number) => openReplica({ machine, group: 'sum', transport: network.node(node) })
const [a, b, c] = await Promise.all([open(1), open(2), open(3)])
console.log(await c.submit.add()) // 1

network.crashNode(3)
console.log(await a.submit.add()) // 2, because two of three are a majority

network.restartNode(3)
await c.ready()
console.log(await c.read((state) => state.value)) // 2, because node 3 has caught up
await Promise.all([a.close(), b.close(), c.close()])
