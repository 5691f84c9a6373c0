// Needs its own process: the replacements of the globals are never uninstalled.

import { test } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { Random } from '../../simulate/world/random.ts'
import { EventLoop } from './event-loop.ts'
import { replaceGlobals } from './globals.ts'
import { Tcp } from './tcp.ts'

function createWorld() {
  const loop = new EventLoop()
  const random = new Random(1)
  return { loop, random, tcp: new Tcp(loop, random) }
}

test('Temporal.Now and Date() follow virtual time', async () => {
  const world = createWorld()
  using _globals = replaceGlobals(world)

  await world.loop.run(async () => {
    await world.loop.advance(100 * 86_400_000)
    const instant = Temporal.Instant.fromEpochMilliseconds(Date.now())
    const local = instant.toZonedDateTimeISO(Temporal.Now.timeZoneId())
    const { Now } = Temporal

    equal(
      [Now.instant(), Now.zonedDateTimeISO(), Now.plainDateTimeISO(), Now.plainDateISO()].map(String),
      [instant, local, local.toPlainDateTime(), local.toPlainDate()].map(String),
    )
    equal(`${Now.plainTimeISO('+05:00')}`, `${local.withTimeZone('+05:00').toPlainTime()}`)
    equal(Date(), `${new Date()}`)
  })
})

test('after a simulation, Temporal.Now reads the real clock again', () => {
  const startMs = Date.now()

  replaceGlobals(createWorld())[Symbol.dispose]()

  const nowMs = Temporal.Now.instant().epochMilliseconds
  ok(nowMs >= startMs && nowMs <= Date.now())
})

test.run()
