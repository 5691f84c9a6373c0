// Tests settings on in-process nodes. Each node has a map, which the tests change the way Corosync would.

import type { Setting } from '@quorate/client'
import { MemoryMap } from '@quorate/cmap-config'
import { defineMachine, MemoryNetwork } from '@quorate/core'
import { waitUntil } from '@quorate/test-support/wait-until'
import { pino } from 'pino'
import { test } from 'uvu'
import { equal, is, match, not, ok } from 'uvu/assert'
import { z } from 'zod'
import { type OpenNode, openNode } from '../../node/node.ts'
import { defineService } from '../../service/define-service.ts'
import type { ServiceNode } from '../../service/service-node.ts'

const schema = z
  .object({
    low: z.int().min(0).default(1).describe('Lowest size'),
    high: z.int().default(100),
    mode: z.enum(['a', 'b', 'c']).default('a'),
    isOpen: z.boolean().default(false),
  })
  .refine(({ low, high }) => low <= high, 'low must be at most high')

type Config = z.infer<typeof schema>

const machine = defineMachine({
  name: 'sizes',
  version: 1,
  settings: schema,
  initial: () => ({ changes: [] as Partial<Config>[] }),
  reducers: {},
  onSettings(state, before) {
    const changed = Object.entries(state.settings).filter(
      ([name, value]) => Reflect.get(before, name) !== value,
    )
    state.changes.push(Object.fromEntries(changed))
  },
})

const setup = async (node: ServiceNode<typeof machine>) => {
  await node.trackConfig(z.object({ tags: z.record(z.string(), z.string().max(3)).default({}) }))
}

/** The section `q` of a corosync.conf. */
type File = Readonly<Record<string, string>>

const addPrefix = (file: File): File =>
  Object.fromEntries(Object.entries(file).map(([name, value]) => [`q.${name}`, value]))

const nodeids = [1, 2, 3]

class Group {
  readonly network = new MemoryNetwork({ nodes: nodeids })
  readonly lines: string[] = []
  readonly #maps = new Map<number, MemoryMap>()
  readonly #nodes = new Map<number, OpenNode<typeof machine>>()

  static async open(file: File = {}): Promise<Group> {
    const group = new Group()
    await Promise.all(nodeids.map((nodeid) => group.start(nodeid, file)))
    return group
  }

  /** Starts a node. Passing `file` also simulates a Corosync start, which resets the map. */
  async start(nodeid: number, file?: File, version = machine): Promise<void> {
    if (file) this.#maps.set(nodeid, new MemoryMap(addPrefix({ 'http.deadlineMs': '60000', ...file })))
    const log = pino({}, { write: (line) => void this.lines.push(`${nodeid}: ${JSON.parse(line).msg}`) })
    const options = { group: 'sizes', prefix: 'q.', voters: nodeids, insecure: true, log }
    const node = await openNode(defineService({ machine: version, setup }), {
      ...options,
      transport: this.network.node(nodeid),
      map: this.map(nodeid),
    })

    this.#nodes.set(nodeid, node)
    await node.replica.ready()
  }

  node(nodeid: number): OpenNode<typeof machine> {
    return this.#nodes.get(nodeid) as OpenNode<typeof machine>
  }

  map(nodeid: number): MemoryMap {
    return this.#maps.get(nodeid) as MemoryMap
  }

  reload(file: File, hosts = nodeids): void {
    for (const nodeid of hosts) this.map(nodeid).change(addPrefix(file), 'reload')
  }

  async request(nodeid: number, action: 'get' | 'set' | 'unset', name: string, value?: unknown) {
    const url = action === 'get' ? '/queries/admin/setting' : `/commands/admin/${action}Setting`
    const response = await this.node(nodeid).app.inject({ method: 'POST', url, payload: { name, value } })
    const { result, error } = response.json<{ result: Setting; error?: { message: string } }>()
    return { status: response.statusCode, ...result, ...(error && { error }) }
  }

  /** Waits until these nodes have the values in their states, and have written them into their maps. */
  async untilApplied(values: Partial<Config>, hosts = nodeids): Promise<void> {
    const isWritten = async (nodeid: number, name: string, value: unknown): Promise<boolean> => {
      const [entry] = await this.map(nodeid).entries(`q.${name}`)
      const found = `${entry?.value ?? Reflect.get(schema.parse({}), name)}`
      return value === true ? ['yes', '1'].includes(found) : found === `${value}`
    }

    for (const nodeid of hosts) {
      for (const [name, value] of Object.entries(values)) {
        await waitUntil(() => this.node(nodeid).replica.state.settings[name as keyof Config] === value)
        await waitUntil(() => isWritten(nodeid, name, value))
      }
    }
  }

  get hasGivenUp(): boolean {
    return this.lines.some((line) => /is dropped|is not confirmed/.test(line))
  }

  untilLogged(pattern: RegExp): Promise<void> {
    return waitUntil(() => this.lines.some((line) => pattern.test(line)))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#nodes.values()].map((node) => node.close()))
  }
}

test("a new group adopts the file's values, and every map agrees with the group", async () => {
  await using group = await Group.open({ low: '5', isOpen: 'yes' })

  await group.untilApplied({ low: 5, high: 100, mode: 'a', isOpen: true })
  await waitUntil(() => group.node(1).service.settings.get('low').source === 'file')
  const { change, ...setting } = await group.request(1, 'get', 'low')

  const described = { name: 'low', key: 'q.low', description: 'Lowest size', type: 'integer', default: 1 }
  equal(setting, {
    status: 200,
    ...described,
    isAdvanced: false,
    scope: 'group',
    node: null,
    value: 5,
    source: 'file',
    rejection: null,
  })
  is(change?.by, null)
})

test('a change on any node is one command, and concurrent changes to different settings all apply', async () => {
  await using group = await Group.open()
  await group.untilApplied({ low: 1 })

  group.map(2).change({ 'q.low': 7 })
  group.map(3).change({ 'q.high': '70' })
  is((await group.request(1, 'set', 'mode', 'b')).source, 'command')

  await group.untilApplied({ low: 7, high: 70, mode: 'b' })
  for (const nodeid of nodeids) {
    await group.untilLogged(new RegExp(`^${nodeid}: .* low of the group .* from 1 to 7`))
  }

  group.map(1).change({ 'q.low': undefined })
  await group.untilApplied({ low: 1 })

  // There was one command each for `low`, `high` and `mode`, and one for resetting `low`.
  is(group.node(1).replica.state.changes.length, 4)
})

test('a restart never restores an old value, not even after `unset`', async () => {
  const file = { low: '5', high: '50' }
  await using group = await Group.open(file)
  await group.untilApplied({ low: 5, high: 50 })

  await group.request(2, 'set', 'low', 6)
  is((await group.request(2, 'unset', 'high')).source, 'default')

  for (const nodeid of nodeids) {
    await group.node(nodeid).close()
    await group.start(nodeid, file)
    await group.untilApplied({ low: 6, high: 100 })
  }

  await group.untilLogged(/^3: This node started with another value of low/)

  // The service is stopped while the group changes the value. Its map keeps the value that it wrote last.
  await group.node(3).close()
  await group.request(1, 'set', 'low', 8)
  await group.start(3)
  await group.untilApplied({ low: 8 })

  // Corosync restarts while the service runs.
  group.map(2).change(addPrefix(file), 'reconnect')
  await group.untilApplied({ low: 8, high: 100 })
  equal(group.node(1).replica.state.changes.at(-1), { low: 8 })
})

test('a node that waits for a new group offers the values of its last start', async () => {
  await using group = new Group()
  const first = group.start(1, { low: '5' })

  await group.untilLogged(/^1: Nothing can be committed/)
  group.map(1).change({ 'q.low': '6' }, 'reconnect')
  await Promise.all([first, group.start(2, {}), group.start(3, {})])
  await waitUntil(() => group.node(1).replica.state.changes.length > 0)

  equal(group.node(1).replica.state.changes, [{ low: 6 }])
})

test('a reload applies the file, even over an earlier change', async () => {
  await using group = await Group.open({ low: '5', mode: 'b' })
  await group.untilApplied({ low: 5, mode: 'b' })

  await group.request(1, 'set', 'low', 6)
  await group.request(1, 'unset', 'mode')
  await group.untilApplied({ low: 6, mode: 'a' })

  group.reload({ low: '5', mode: 'b' })
  await group.untilApplied({ low: 5, mode: 'b' })
})

test('a change without a majority is reported and dropped, but node settings can still change', async () => {
  await using group = await Group.open()
  await group.request(3, 'get', 'low')

  group.network.partition([[1, 2], [3]])
  group.map(3).change({ 'q.low': 9 })
  await group.untilLogged(/^3: The change of low in this node's map is dropped/)
  await group.untilApplied({ low: 1 }, [3])

  is((await group.request(3, 'set', 'low', 9)).status, 503)
  is((await group.request(3, 'set', 'timeouts.snapshotMs', 200_000)).value, 200_000)
  is(
    (
      await group
        .node(3)
        .app.inject({ method: 'POST', url: '/queries/admin/setting?stale=true', payload: { name: 'low' } })
    ).json().result.value,
    1,
  )

  group.network.heal()
  await group.node(3).replica.ready()
  await group.request(3, 'set', 'high', 50)
  equal(group.node(3).replica.state.changes, [{ high: 50 }])
})

test('a change survives the stall that a failing host causes, and a slow round', async () => {
  await using group = await Group.open({ 'http.deadlineMs': '500' })
  await group.untilApplied({ low: 1 })

  const { network } = group
  const outages = [
    { start: () => network.withhold(3), end: () => network.release(3) },
    { start: () => network.partition([[1, 2], [3]]), end: () => network.heal() },
  ]

  for (const [index, { start, end }] of outages.entries()) {
    start()
    group.map(3).change({ 'q.low': 7 + index })
    // Waiting for this request to fail ensures that the first attempt to pass the change on has failed too.
    ok((await group.request(3, 'set', 'high', 100)).status >= 503)

    end()
    await waitUntil(() => group.node(1).service.settings.get('low').value === 7 + index || group.hasGivenUp)
    not(group.hasGivenUp, group.lines.join('\n'))

    await group.untilApplied({ low: 7 + index })
  }
})

test('a change that waited for a majority does not overwrite a later change', async () => {
  await using group = await Group.open()
  await group.request(3, 'get', 'low')

  group.network.partition([[1, 2], [3]])
  group.map(3).change({ 'q.low': 9 })

  is((await group.request(3, 'get', 'low')).status, 503)

  await group.request(1, 'set', 'low', 4)
  group.network.heal()
  await group.untilLogged(/^3: The change of low in this node's map is dropped/)
  await group.untilApplied({ low: 4 })
})

test('a rejected value stays in the map with the reason, until the setting is changed on any node', async () => {
  await using group = await Group.open()
  await group.untilApplied({ low: 1 })
  const rejection = (name: string): string | null => group.node(2).service.settings.get(name).rejection

  group.map(2).change({ 'q.low': 500 })

  // The keys have an invalid value, a misspelt name, and a value that conflicts with another limit.
  group.map(2).change({ 'q.isOpen': 'maybe', 'q.isOpem': 'yes', 'q.limits.openBytesMax': 2 ** 30 })
  await group.untilLogged(/^2: The key of low .* rejected: low must be at most high/)
  await group.untilLogged(/^2: The key of isOpen .* expected yes or no/)
  await group.untilLogged(/^2: .*q\.isOpem: .* Did you mean isOpen/)
  await group.untilLogged(/^2: .*q\.limits\.openBytesMax: .*queuedBytesMax must be at least/)

  const listProblems = (): string[] =>
    group.node(1).service.status.problems.map(({ code, node }) => `${code} ${node}`)
  await waitUntil(() => listProblems().includes('setting-rejected 2'))
  match(`${rejection('low')}`, /^q\.low: low must be/)

  await group.request(1, 'unset', 'low')
  await group.untilApplied({ low: 1 })
  is(rejection('low'), null)
  is.not(rejection('isOpen'), null)

  group.map(2).change({ 'q.isOpen': 'yes' })
  await group.untilApplied({ isOpen: true })
  is(rejection('isOpen'), null)

  group.map(2).change({ 'q.isOpem': undefined, 'q.limits.openBytesMax': undefined })
  await waitUntil(() => !listProblems().includes('setting-rejected 2'))
})

test('a replica limit that is not a setting cannot be changed', async () => {
  await using group = await Group.open()

  is((await group.request(2, 'set', 'limits.batchCommandsMax', 3)).status, 404)

  group.map(2).change({ 'q.limits.batchCommandsMax': 3, 'q.limits.openCommandsMax': 300 })
  await group.untilLogged(/^2: .*q\.limits\.batchCommandsMax: .*no such setting/)
  const limits = () => group.node(2).replica.admin.bounds.limits
  await waitUntil(() => limits().openCommandsMax === 300)

  // The limit still has its default.
  is(limits().batchCommandsMax, 512)
})

test("a request changes one node's settings, and an invalid request changes nothing", async () => {
  await using group = await Group.open()

  const { value, source, node } = await group.request(2, 'set', 'limits.openCommandsMax', '300')
  equal([value, source, node], [300, 'map', 2])

  // Nodes 1 and 3 keep the default.
  equal(
    nodeids.map((nodeid) => group.node(nodeid).replica.admin.bounds.limits.openCommandsMax),
    [16_384, 300, 16_384],
  )
  is((await group.request(2, 'unset', 'limits.openCommandsMax')).value, 16_384)

  is((await group.request(2, 'set', 'tags.disk', 'ssd')).value, 'ssd')
  await group.untilLogged(/^2: The setting tags.disk of this node has changed from nothing to 'ssd'/)
  is((await group.request(2, 'unset', 'tags.disk')).value, null)

  for (const [name, badValue, status, message] of [
    ['lov', 1, 404, /Did you mean low/],
    ['deadlineMs', 1, 404, /Did you mean http.deadlineMs/],
    ['constructor', 1, 404, /no setting/],
    ['low', '-1', 400, /^low cannot be '-1': .*>=0/],
    ['low', '', 400, /expected a whole number/],
    ['low', 101, 400, /at most high/],
    ['limits.queuedBytesMax', 1, 400, /must be at least/],
    ['tags.disk', 'slow', 400, /cannot be 'slow'/],
    ['tags.*', 'ssd', 400, /Replace the end/],
    ['tags.0', 'ssd', 400, /Replace the end/],
  ] as const) {
    const response = await group.request(2, 'set', name, badValue)
    is(response.status, status, name)
    match(`${response.error?.message}`, message)
  }

  equal(group.node(2).replica.state.changes, [])
  not.match(group.lines.join('\n'), /rejected/)
})

test("an upgraded node shows the group's values, and writes them back after the switch", async () => {
  await using group = await Group.open()
  await group.request(1, 'set', 'low', 6)
  const next = defineMachine({
    ...machine.definition,
    version: 2,
    previous: machine,
    migrate: () => ({ changes: [] }),
  }) as unknown as typeof machine

  for (const nodeid of nodeids) {
    await group.node(nodeid).close()
    await group.start(nodeid, { low: '5' }, next)
    await waitUntil(() => group.node(nodeid).service.settings.get('low').value === 6)
  }

  await waitUntil(() => nodeids.every((nodeid) => group.node(nodeid).replica.version === 2))
  await group.untilApplied({ low: 6 })
})

test('a node does not start with a schema that cannot describe settings', async () => {
  for (const [shape, message] of [
    [{ size: z.int() }, /'size' needs a default/],
    [{ sizes: z.array(z.int()).default([]) }, /'sizes' must be a number/],
    [{ low: z.int().default(1) }, /'low' is declared twice/],
  ] as const) {
    const faulty: typeof setup = async (node) => {
      await setup(node)
      await node.trackConfig(z.object(shape))
    }
    const transport = new MemoryNetwork({ nodes: [1] }).node(1)

    const opening = openNode(defineService({ machine, setup: faulty }), {
      group: 'g',
      voters: [1],
      transport,
      log: null,
    })

    match(await opening.then(({ close }) => close().then(() => 'opened'), String), message)
  }
})

test.run()
