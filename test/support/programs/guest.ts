// Uses a replica, a node or a client, and prints what has changed in this process between the import and
// `close`.
//
// Arguments: `replica FOLDER`, `dev`, `corosync` or `client`. It also runs as a worker thread.

import { builtinModules } from 'node:module'
import { isMainThread } from 'node:worker_threads'

/** Returns the globals and Node's modules, with their classes and the prototypes of all these, by name. */
function listHolders(): Map<string, object> {
  const holders = new Map<string, object>([['globalThis', globalThis]])
  const add = (name: string, value: unknown): void => {
    if (Object(value) !== value) return
    holders.set(name, value as object)
    const prototype = typeof value === 'function' ? value.prototype : Object.getPrototypeOf(value)
    if (prototype) holders.set(`${name}.prototype`, prototype)
  }
  for (const name of Object.getOwnPropertyNames(globalThis)) add(name, Reflect.get(globalThis, name))
  for (const name of builtinModules.filter(
    (each) => !/^_|^(sys|punycode|wasi|trace_events|node:)/.test(each),
  )) {
    const exported = process.getBuiltinModule(name) as object
    add(`node:${name}`, exported)
    // Node defines some exports only when they are first read.
    for (const [key, value] of Object.entries(exported)) {
      if (typeof value === 'function') add(`node:${name}.${key}`, value)
    }
  }
  return holders
}

function describeProcess(holders: ReadonlyMap<string, object>): Map<string, unknown> {
  const facts = new Map<string, unknown>()
  for (const [name, holder] of holders) {
    for (const key of Reflect.ownKeys(holder)) {
      const { get, value } = Object.getOwnPropertyDescriptor(holder, key) as PropertyDescriptor
      facts.set(`${name}.${String(key)}`, get ?? value)
    }
  }
  for (const name of process.eventNames()) {
    facts.set(`listeners of ${String(name)}`, process.listenerCount(name))
  }
  return facts.set('umask', process.umask()).set('environment', JSON.stringify(process.env))
}

const importMachine = async () =>
  (await import('@quorate/core')).defineMachine({
    name: 'guest',
    version: 1,
    initial: () => ({ at: new Date(0), seen: new Set<number>() }),
    reducers: { add: (state) => state.seen.add(state.at.getTime()).size },
  })

async function useNode(dev: boolean): Promise<void> {
  const { defineService, startNode } = await import('@quorate/server')
  const { connect } = await import('@quorate/client')
  const service = defineService({ machine: await importMachine() })
  await using node = await startNode(service, { dev, port: 0 })
  await node.replica.submit.add()
  await using client = connect(node.urls, { deadlineMs: 300_000 })
  await client.admin.query.time()
}

const uses: Readonly<Record<string, (argument: string) => Promise<void>>> = {
  async replica(path) {
    const { MemoryNetwork, openReplica } = await import('@quorate/core')
    const storage = await (await import('@quorate/storage')).openStorage({ path })
    const transport = new MemoryNetwork({ nodes: [1] }).node(1)
    const machine = await importMachine()
    await using replica = await openReplica({ machine, group: 'guest', voters: [1], transport, storage })
    await replica.submit.add()
  },
  dev: () => useNode(true),
  corosync: () => useNode(false),
  async client(url) {
    const { LockClient } = await import('@quorate/client')
    await using locks = new LockClient({ urls: [url], deadlineMs: 300_000 })
    await (await locks.acquire('guest')).release()
  },
}

const [use = '', argument = ''] = process.argv.slice(2)
console.log(`${use} runs in ${isMainThread ? 'the main thread' : 'a worker thread'}`)
const holders = listHolders()
const before = describeProcess(holders)
await uses[use]?.(argument)
const after = describeProcess(holders)
const names = new Set([...before.keys(), ...after.keys()])
const changed = [...names].filter((name) => !Object.is(before.get(name), after.get(name)))
// zod, which the server needs, keeps a global registry for all its copies.
console.log(JSON.stringify(changed.filter((name) => !name.includes('.__zod_'))))
