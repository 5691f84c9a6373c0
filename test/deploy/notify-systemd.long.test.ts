// The messages that a replica sends to systemd, through a real datagram socket.

import { once } from 'node:events'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { defineMachine, MemoryNetwork, openReplica, type Replica } from '@quorate/core'
import { notifySystemd, type SystemdNotifier } from '@quorate/monitor/systemd'
import { suite } from 'uvu'
import { equal, is, match, not, ok, throws } from 'uvu/assert'
import { NotifySocket } from '../support/notify-socket.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { waitUntil } from '../support/wait-until.ts'

const machine = defineMachine({ name: 'empty', version: 1, initial: () => ({}), reducers: {} })
const failing = defineMachine({
  name: 'failing',
  version: 1,
  initial: () => ({}),
  reducers: {
    /** Stops the replica, because the cause is an exhausted stack. Other errors only undo the command. */
    fail() {
      throw new Error('Too deep,\nin a bug', {
        cause: new RangeError('Maximum call stack size exceeded'),
      })
    },
  },
})

const folder = temporaryFolder('systemd')
let socketCount = 0

interface Context {
  network: MemoryNetwork
  socket: NotifySocket
  open: (nodeid: number) => Promise<Replica>
  environment: NodeJS.ProcessEnv
}

const test = suite<Context>('notifySystemd')

test.before.each((context) => {
  const network = new MemoryNetwork({ nodes: [1, 2] })
  context.network = network

  const path = join(folder, `notify-${++socketCount}`)
  context.socket = new NotifySocket(path)
  context.environment = { NOTIFY_SOCKET: path }

  context.open = (nodeid) =>
    openReplica({
      machine,
      group: 'empty',
      transport: network.node(nodeid),
      voters: [1, 2],
    }) as Promise<Replica>
})

test.after.each(({ socket }) => socket.close())

/** Calls `notifySystemd` with these environment variables. */
function notify(replica: Replica, environment: NodeJS.ProcessEnv): SystemdNotifier {
  const before = process.env
  process.env = environment

  try {
    return notifySystemd(replica)
  } finally {
    process.env = before
  }
}

/** Waits for an assignment, such as `READY=1`, that matches `done`. Returns all assignments until then. */
async function waitForNotification({ socket }: Context, done: RegExp): Promise<string[]> {
  const lines: string[] = []
  await waitUntil(
    () => {
      lines.push(...socket.received().flat())
      return lines.some((line) => done.test(line))
    },
    () => `No ${done} in: ${[...new Set(lines)].join(', ')}`,
  )

  return lines
}

test('READY is sent when the replica is ready, and until then STATUS gives the reason', async (context) => {
  await using first = await context.open(1)

  notify(first, context.environment)
  const before = await waitForNotification(context, /^STATUS=not primary \(.*, missing nodes: 2\)/)

  not.ok(before.includes('READY=1'))

  await using second = await context.open(2)
  await second.ready()
  await waitForNotification(context, /^READY=1$/)
})

test('the loss of the majority and its return are each reported once', async (context) => {
  await using first = await context.open(1)
  await using second = await context.open(2)
  await second.ready()
  notify(first, context.environment)
  await waitForNotification(context, /^READY=1$/)

  context.network.partition([[1], [2]])
  const lines = await waitForNotification(context, /^STATUS=not primary/)
  context.network.heal()
  lines.push(...(await waitForNotification(context, /^STATUS=primary, members: 2/)))

  equal(lines, [...new Set(lines)])
})

test('STOPPING is sent once, and nothing after it', async (context) => {
  const first = await context.open(1)
  const second = await context.open(2)
  const systemd = notify(first, context.environment)
  await waitForNotification(context, /^READY=1$/)

  systemd.stopping()
  systemd.stopping()
  await Promise.all([first.close(), second.close()])

  const messages = context.socket.received()
  const index = messages.findIndex((lines) => lines.includes('STOPPING=1'))
  equal(messages.slice(index), [['STOPPING=1', 'STATUS=leaving the group']])
})

test('NOTIFY_SOCKET can name a socket in the abstract namespace, with an @', async (context) => {
  const name = `quorate-systemd-${process.pid}`
  const socket = new NotifySocket(`\0${name}`)
  await using first = await context.open(1)

  notify(first, { NOTIFY_SOCKET: `@${name}` })
  await waitForNotification({ ...context, socket }, /^STATUS=/)
  socket.close()
})

test('WATCHDOG is sent twice per interval while the event loop runs, and extends the start timeout until READY', async (context) => {
  const environment = { ...context.environment, WATCHDOG_USEC: '200000', WATCHDOG_PID: `${process.pid}` }
  await using first = await context.open(1)
  const beats: string[][] = []
  const startMs = performance.now()

  notify(first, environment)
  await waitUntil(() => {
    beats.push(...context.socket.received().filter((lines) => lines.includes('WATCHDOG=1')))
    return beats.length >= 4
  })
  const tookMs = performance.now() - startMs
  // Four beats, 100 ms apart, take 300 ms.
  ok(tookMs >= 290, `${beats.length} beats in ${tookMs} ms`)
  equal(beats[0], ['WATCHDOG=1', 'EXTEND_TIMEOUT_USEC=200000'])

  // Discard the pending messages, and block the event loop.
  context.socket.received()
  const endMs = performance.now() + 500
  while (performance.now() < endMs);
  equal(context.socket.received().flat(), [])

  await using second = await context.open(2)
  await second.ready()
  await waitForNotification(context, /^READY=1$/)
  equal([...new Set(await waitForNotification(context, /^WATCHDOG/))], ['WATCHDOG=1'])
})

test('the watchdog is raised before a migration blocks the event loop, and lowered afterwards', async (context) => {
  const lines: string[] = []
  const next = defineMachine({
    ...machine.definition,
    version: 2,
    previous: machine,
    migrate: (old) => {
      lines.push(...context.socket.received().flat(), 'migrate')
      return old
    },
  })

  const open = (nodeid: number) =>
    openReplica({
      machine: next,
      group: 'empty',
      transport: context.network.node(nodeid),
      voters: [1, 2],
      guard: false,
    })

  await using first = await open(1)
  const old = await context.open(2)
  notify(first, { ...context.environment, WATCHDOG_USEC: '10000000' })
  await waitForNotification(context, /^READY=1$/)

  await old.close()
  await using second = await open(2)
  await second.ready()
  lines.push(...(await waitForNotification(context, /^WATCHDOG_USEC=10000000$/)))

  const before = lines.slice(0, lines.indexOf('migrate'))
  // The watchdog interval rises from 10 seconds to 10 minutes.
  equal(before.slice(-2), ['STATUS=migrating the state', 'WATCHDOG_USEC=600000000'])
})

test('if WATCHDOG_PID names another process, no WATCHDOG is sent and a warning is emitted', async (context) => {
  const environment = { ...context.environment, WATCHDOG_USEC: '20000', WATCHDOG_PID: '1' }
  await using first = await context.open(1)
  const warned = once(process, 'warning')

  notify(first, environment)
  is((await warned)[0].code, 'QUORATE_SYSTEMD')

  await sleep(100)
  not.ok(context.socket.received().flat().includes('WATCHDOG=1'))
})

test('a replica that stopped after a fatal error sends no WATCHDOG', async (context) => {
  const transport = context.network.node(1)
  await using replica = await openReplica({ machine: failing, group: 'failing', transport, voters: [1] })
  notify(replica, { ...context.environment, WATCHDOG_USEC: '20000' })
  await waitForNotification(context, /^READY=1$/)

  await replica.submit.fail().catch(() => {})
  const lines = await waitForNotification(context, /^STATUS=ended: /)
  match(lines.find((line) => line.startsWith('STATUS=ended')) ?? '', /Too deep, in a bug/)

  await sleep(100)
  // Discard the beats that were sent before the replica stopped.
  context.socket.received()
  await sleep(100)
  equal(context.socket.received(), [])
})

test('notifySystemd reports a replica that has already stopped, with at most one WATCHDOG', async (context) => {
  const transport = context.network.node(1)
  await using replica = await openReplica({ machine: failing, group: 'failing', transport, voters: [1] })
  await replica.submit.fail().catch(() => {})
  await waitUntil(() => replica.status.ended !== null)

  notify(replica, { ...context.environment, WATCHDOG_USEC: '20000' })
  const lines = await waitForNotification(context, /^STATUS=ended: /)
  await sleep(100)
  lines.push(...context.socket.received().flat())

  ok(lines.filter((line) => line === 'WATCHDOG=1').length <= 1, lines.join(', '))
})

test('nothing happens without NOTIFY_SOCKET', async (context) => {
  await using first = await context.open(1)

  notify(first, { WATCHDOG_USEC: 'not read' }).stopping()

  equal(context.socket.received(), [])
})

test('a missing service manager causes one warning, and an invalid watchdog interval is rejected', async (context) => {
  const warnings: string[] = []
  const onWarning = ({ message }: Error): unknown => warnings.push(message)
  process.on('warning', onWarning)
  await using first = await context.open(1)
  const NOTIFY_SOCKET = join(folder, 'nobody')

  notify(first, { NOTIFY_SOCKET, WATCHDOG_USEC: '20000' })
  await waitUntil(() => warnings.length > 0)
  await sleep(100)
  process.off('warning', onWarning)

  is(warnings.length, 1)
  match(warnings[0] ?? '', /ENOENT.*Type=notify/)
  throws(() => notify(first, { NOTIFY_SOCKET, WATCHDOG_USEC: '-1' }), /WatchdogSec=/)
})

test.run()
