// An application can modify whatever a replica hands out, for example by sorting an array in place. That must
// never change the replica. This sweep follows every getter, so it also covers values that are added later.

import { deepStrictEqual } from 'node:assert'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { MemoryDisk } from '../../in-process/memory-storage.ts'
import { defineMachine } from '../../machine/define/define-machine.ts'
import { Table } from '../../machine/tables/table.ts'
import { openReplica } from '../open/open-replica.ts'
import type { Replica } from '../replica.ts'
import { eventNames } from './events.ts'

const createValue = () => ({
  at: new Date(7),
  list: [1, 2],
  map: new Map([['a', { n: 1 }]]),
  set: new Set([1]),
})
const createMessage = () => ({ ...createValue(), bytes: new Uint8Array([1, 2]) })
type Message = ReturnType<typeof createMessage>

// The state has no byte arrays, because nothing can protect those.
const machine = defineMachine({
  name: 'showcase',
  version: 1,
  initial: () => ({ value: createValue(), rows: new Table<ReturnType<typeof createValue>>() }),
  effects: { work: { done(_state, _input: Message) {} } },
  timers: { ring(_state, _message: Message) {} },
  reducers: {
    fill(state, message: Message, ctx) {
      state.value = createValue()
      state.rows.set('a', createValue())
      ctx.schedule('once', { afterMs: 1e9 }, 'ring', message)
      ctx.schedule('cron', { cron: '0 0 1 1 *' }, 'ring', message)
      ctx.start('work', 'work', message)
      ctx.emit({ list: message.list })
      return message
    },
  },
})

/** Returns the objects that can be reached through properties, getters and iteration, with their paths. */
function findObjects(value: unknown, path = '', found = new Map<object, string>()): Map<object, string> {
  if (typeof value !== 'object' || value === null || found.has(value)) return found
  found.set(value, path)

  for (const [name, child] of listChildren(value)) findObjects(child, `${path}.${name}`, found)
  return found
}

function listChildren(value: object): [name: string, child: unknown][] {
  if (Symbol.iterator in value) return Object.entries([...(value as Iterable<unknown>)])

  const getters = Object.entries(Object.getOwnPropertyDescriptors(Object.getPrototypeOf(value) ?? {}))
    .filter(([name, { get }]) => get !== undefined && name !== '__proto__')
    .map(([name]) => name)

  // `internals` is not for applications, and `submit` has only functions.
  const names = [...Object.keys(value), ...getters].filter(
    (name) => name !== 'internals' && name !== 'submit',
  )
  return names.map((name) => [name, Reflect.get(value, name)])
}

/** Modifies all data that can be reached from a value, unless it is protected. */
function vandalize(value: unknown): void {
  for (const object of findObjects(value).keys()) {
    try {
      if (object instanceof Date) object.setUTCDate(20)
      else if (object instanceof Uint8Array) object.fill(99)
      else if (object instanceof Map) object.set('vandalized', true)
      else if (object instanceof Set) object.add('vandalized')
      else if (Array.isArray(object)) object.unshift(99)
      else if (Object.getPrototypeOf(object) === Object.prototype) Object.assign(object, { vandalized: true })
    } catch (error) {
      const isProtected = /frozen|not extensible|read only|Date of the state/.test(`${error}`)
      if (!isProtected) throw error
    }
  }
}

/** Returns the paths of the objects that `vandalize` has modified. */
function findDamage(value: unknown): string[] {
  const isDamaged = (object: object): boolean => {
    if (object instanceof Date) return object.getTime() !== 7
    if (object instanceof Map || object instanceof Set) return object.has('vandalized')
    if (object instanceof Uint8Array || Array.isArray(object)) return object[0] === 99
    return 'vandalized' in object
  }
  return [...findObjects(value)].filter(([object]) => isDamaged(object)).map(([, path]) => path)
}

const readEverything = (replica: Replica<typeof machine>) => ({
  replica,
  times: ['once', 'cron'].map((timer) => replica.timesOf(timer)),
  entries: [...replica.history.entries()],
  timers: [...replica.admin.timers()],
  effects: [...replica.admin.effects()],
  inspection: replica.admin.inspect(100),
})

test('modifying what a replica returns, or passes to a listener or handler, does not change it', async () => {
  const nodes = [1, 2]
  const network = new MemoryNetwork({ nodes })
  const open = (nodeid: number) =>
    openReplica({
      machine,
      group: 'test',
      transport: network.node(nodeid),
      storage: new MemoryDisk().open(),
      voters: nodes,
      history: {},
      guard: true,
      timeouts: { noQuorumMs: 120_000 },
    })

  await using replica = await open(1)
  const received: unknown[] = []
  for (const name of eventNames) replica.on(name as 'view', (event) => received.push(event))
  replica.changes(
    ({ rows }) => rows,
    (change) => received.push(change),
  )
  replica.history.follow((batch) => received.push(batch))
  const events = replica.events()

  let isWorking = false
  replica.perform({
    work(input, { signal }) {
      received.push(input)
      isWorking = true
      return new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()))
    },
  })

  await using peer = await open(2)
  const caller = { name: 'ann', role: 'client' }
  received.push(await replica.with({ caller }).submit.fill(createMessage()), await events.next())
  await replica.metadata.update('note', () => ({ list: [1] }))
  await peer.admin.drain()
  await waitUntil(() => isWorking && replica.timesOf('cron').length > 0, 'the effect and the cron times')
  await replica.barrier()
  replica.admin.tune({ limits: { unreadEventsMax: 5 } })
  await replica.barrier()
  const { digest } = replica.admin.inspect(0)

  vandalize([received, readEverything(replica)])

  deepStrictEqual(findDamage(readEverything(replica)), [])
  deepStrictEqual(replica.admin.inspect(0).digest, digest)
})

test.run()
