// Needs its own process: the event loop listens for the process's uncaught errors.

import { test } from 'uvu'
import { is } from 'uvu/assert'
import { Random } from '../../simulate/world/random.ts'
import { EventLoop } from './event-loop.ts'
import { Tcp } from './tcp.ts'

const port = 8081

/** Connects to a host that is dead for four seconds, and returns what has happened after ten. */
function connectToDeadHost({ listens }: { listens: boolean }): Promise<string> {
  const loop = new EventLoop()
  const tcp = new Tcp(loop, new Random(1))
  let outcome = 'nothing'
  const record = (event: string) => {
    outcome = `${event} after ${Math.round(loop.monotonicMs() / 1000)} s`
  }

  return loop.run(async () => {
    tcp.deadPorts.add(port)
    tcp
      .connect(port)
      .on('connect', () => record('connected'))
      .on('error', ({ message }) => record(message))

    await loop.advance(4_000)
    tcp.deadPorts.clear()
    if (listens) tcp.createServer(() => {}).listen(port)

    await loop.advance(6_000)
    return outcome
  })
}

test('a connection to a dead host succeeds with the first retry after the host is back', async () => {
  is(await connectToDeadHost({ listens: true }), 'connected after 7 s')
})

test('that retry is refused if the host is back without its server', async () => {
  is(await connectToDeadHost({ listens: false }), 'connect ECONNREFUSED after 7 s')
})

test.run()
