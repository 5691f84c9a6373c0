// Tests wire compatibility without running an old build. An exchange is everything that a learner (a
// non-voting replica) receives from its group, stored as one line of JSON per event. Replaying it to a
// learner of a later version must produce the same state.

import { mock } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { type Clock, MemoryDisk, openReplica, type Transport } from '@quorate/core'
import type { TransportEvent, TransportListener, View } from '@quorate/core/ports'
import { service } from '../src/serve.ts'
import { group, learnerNodeid, type StateSummary, summarize, voters } from './group.ts'

type TimedEvent = TransportEvent & { readonly atMs: number }

const messageBytesMax = 2 ** 20

/** Starts a learner, and appends each event that it receives to the returned `lines`. */
export async function recordLearner(transport: Transport) {
  const lines: string[] = []
  const join: Transport['join'] = (name, listener) =>
    transport.join(name, (event) => {
      lines.push(formatEvent({ atMs: Date.now(), ...event }))
      listener(event)
    })

  const { replica, finish } = await openLearner(join)
  return { lines, replica, finish }
}

/** Replays recorded events to a new learner, and returns its final state. Anything it sends is dropped. */
export async function playToLearner(lines: readonly string[]): Promise<StateSummary> {
  const events = lines.map(parseEvent)

  // A recording starts with the view in which the learner joined.
  const firstView = events[0] as View & { atMs: number }
  const self = firstView.members.find(({ nodeid }) => nodeid === learnerNodeid) as View['members'][0]

  let deliver: TransportListener = () => {}
  const join: Transport['join'] = async (_name, listener) => {
    deliver = listener
    return { self, messageBytesMax, send: () => true, close: async () => {} }
  }

  // The clock follows the recorded times, and its timers never fire.
  let nowMs = firstView.atMs
  const clock: Clock = {
    monotonicMs: () => nowMs - firstView.atMs,
    wallMs: () => nowMs,
    setTimer: () => () => {},
  }

  const learner = await openLearner(join, clock)
  for (const { atMs, ...event } of events) {
    nowMs = atMs
    deliver(event)
    await setImmediate()
  }
  return learner.finish()
}

async function openLearner(join: Transport['join'], clock?: Clock) {
  const disk = new MemoryDisk()
  const transport: Transport = { nodeid: async () => learnerNodeid, join }

  // A replica's incarnation is normally random. The recorded messages refer to the learner's, so it has to be
  // the same in every run.
  const fakeRandom = mock.method(crypto, 'getRandomValues', (words: Uint32Array) => words.fill(learnerNodeid))
  const options = { machine: service.machine, group, voters, transport, clock, storage: disk.open() }
  const replica = await openReplica({ ...options, role: 'learner' }).finally(() => fakeRandom.mock.restore())

  /** Closes the learner, and summarizes the state on its disk. */
  async function finish(): Promise<StateSummary> {
    await replica.close()
    return summarize(await disk.open().load())
  }

  return { replica, finish }
}

/** Encodes an event as JSON. Bytes become a hex string, and a bigint becomes a string such as `"42n"`. */
function formatEvent(event: TimedEvent): string {
  const bytes = event.type === 'message' ? Buffer.from(event.bytes).toString('hex') : undefined
  return JSON.stringify({ ...event, bytes }, (_, value) => (typeof value === 'bigint' ? `${value}n` : value))
}

function parseEvent(line: string): TimedEvent {
  return JSON.parse(line, (key, value) => {
    if (key === 'bytes') return Buffer.from(value, 'hex')

    const isBigint = typeof value === 'string' && /^\d+n$/.test(value)
    return isBigint ? BigInt(value.slice(0, -1)) : value
  })
}
