// Checks that Quorate leaves the process that embeds it untouched. It takes a snapshot of the global state,
// uses a replica, a node or a client, and prints the names of everything that changed. Our packages are
// imported dynamically, so that the first snapshot precedes any side effects of loading them.
//
// Arguments: `replica FOLDER`, `dev`, `corosync` or `client URL`. It can also run as a worker thread.

import { builtinModules } from 'node:module'
import { isMainThread } from 'node:worker_threads'

const skippedModules = /^_|^(sys|punycode|wasi|trace_events|node:)/

/** Returns the globals and Node's modules, with their classes and the prototypes of all these, by name. */
function listSharedObjects(): Map<string, object> {
  const sharedObjects = new Map<string, object>([['globalThis', globalThis]])
  const add = (name: string, value: unknown): void => {
    const isPrimitive = Object(value) !== value
    if (isPrimitive) return

    sharedObjects.set(name, value as object)
    const prototype = typeof value === 'function' ? value.prototype : Object.getPrototypeOf(value)
    if (prototype) sharedObjects.set(`${name}.prototype`, prototype)
  }

  for (const name of Object.getOwnPropertyNames(globalThis)) add(name, Reflect.get(globalThis, name))

  for (const name of builtinModules) {
    if (skippedModules.test(name)) continue

    const exported = process.getBuiltinModule(name) as object
    add(`node:${name}`, exported)
    // Node defines some exports only when they are first read.
    for (const [key, value] of Object.entries(exported)) {
      if (typeof value === 'function') add(`node:${name}.${key}`, value)
    }
  }
  return sharedObjects
}

function snapshotProcess(sharedObjects: ReadonlyMap<string, object>): Map<string, unknown> {
  const snapshot = new Map<string, unknown>()
  for (const [name, object] of sharedObjects) {
    for (const key of Reflect.ownKeys(object)) {
      const { get, value } = Object.getOwnPropertyDescriptor(object, key) as PropertyDescriptor
      snapshot.set(`${name}.${String(key)}`, get ?? value)
    }
  }

  for (const name of process.eventNames()) {
    snapshot.set(`listeners of ${String(name)}`, process.listenerCount(name))
  }
  snapshot.set('umask', process.umask())
  snapshot.set('environment', JSON.stringify(process.env))
  return snapshot
}

async function importMachine() {
  const { defineMachine } = await import('@quorate/core')
  return defineMachine({
    name: 'guest',
    version: 1,
    initial: () => ({ at: new Date(0), seen: new Set<number>() }),
    reducers: { add: (state) => state.seen.add(state.at.getTime()).size },
  })
}

async function useNode({ dev }: { readonly dev: boolean }): Promise<void> {
  const { defineService, startNode } = await import('@quorate/server')
  const { connect } = await import('@quorate/client')

  const service = defineService({ machine: await importMachine() })
  await using node = await startNode(service, { dev, inMemory: true, port: 0 })
  await node.replica.submit.add()

  await using client = connect(node.urls, { deadlineMs: 300_000 })
  await client.admin.query.time()
}

const scenarios: Readonly<Record<string, (argument: string) => Promise<void>>> = {
  async replica(path) {
    const { MemoryNetwork, openReplica } = await import('@quorate/core')
    const { openStorage } = await import('@quorate/storage')

    const storage = await openStorage({ path })
    const transport = new MemoryNetwork({ nodes: [1] }).node(1)
    const machine = await importMachine()
    await using replica = await openReplica({ machine, group: 'guest', voters: [1], transport, storage })
    await replica.submit.add()
  },

  dev: () => useNode({ dev: true }),
  corosync: () => useNode({ dev: false }),

  async client(url) {
    const { LockClient } = await import('@quorate/client')

    await using locks = new LockClient({ urls: [url], deadlineMs: 300_000 })
    const lock = await locks.acquire('guest')
    await lock.release()
  },
}

const [scenario = '', argument = ''] = process.argv.slice(2)
console.log(`${scenario} runs in ${isMainThread ? 'the main thread' : 'a worker thread'}`)

const sharedObjects = listSharedObjects()
const before = snapshotProcess(sharedObjects)
await scenarios[scenario]?.(argument)
const after = snapshotProcess(sharedObjects)

const names = new Set([...before.keys(), ...after.keys()])
const changed = [...names].filter((name) => !Object.is(before.get(name), after.get(name)))
// zod, which the server needs, keeps a global registry for all its copies.
console.log(JSON.stringify(changed.filter((name) => !name.includes('.__zod_'))))
