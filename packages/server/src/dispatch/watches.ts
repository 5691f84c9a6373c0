// Opens the stream of a watch.

import type { Readable } from 'node:stream'
import type { Collector, WatchCall } from '../service/call.ts'
import type { Feed, Followed, WatchOperation } from '../service/operation.ts'
import { checkSynchronous } from '../service/shorthand.ts'
import type { Listener } from '../service/topics.ts'
import { runGuarded } from '../service/topics.ts'
import { ReadCall, versionSwitched } from './call.ts'
import type { CheckedCall, DispatcherOptions } from './dispatcher.ts'
import type { EventFeed } from './event-streams.ts'
import { eventText } from './event-streams.ts'
import { blameQuery } from './failures.ts'
import type { FeedOptions, Format } from './history-feed.ts'
import { HistoryFeed, reportEvents, reportSelected } from './history-feed.ts'
import { createFormat } from './results.ts'
import { reportIfSlow } from './slow-queries.ts'

/** If a client has this many unread items, they are dropped. */
const collectedMax = 256

class StreamCall extends ReadCall implements WatchCall {
  readonly ends: (() => void)[] = []
  wakeStream = (): void => {}
  readonly wake = (): void => this.wakeStream()

  follow<Value>(select: (state: unknown) => Value): Followed<Value> {
    return { select }
  }

  defer(end: () => void): void {
    this.ends.push(end)
  }

  subscribe(topic: string, listener: Listener<unknown>): void {
    this.defer(this.node.topics.subscribe(topic, listener))
  }

  collect<Item>(): Collector<Item> {
    let items: Set<Item> | null = null
    return {
      add: (item) => {
        if (item === null || items?.add(item).size === collectedMax) items = null
        this.wake()
      },
      take() {
        const taken = items && [...items]
        items = new Set()
        return taken
      },
    }
  }
}

/** The stream ends when the group switches to another version, and its client then opens that version's watch. */
export async function openWatch(
  checked: CheckedCall<WatchOperation>,
  { streams, failures, scheduler }: DispatcherOptions,
): Promise<Readable> {
  const { instance, operation, name, request, input } = checked
  const { node } = instance
  const call = new StreamCall(instance, request, name, scheduler)
  const close = (): void => {
    for (const end of call.ends.splice(0)) runGuarded(end, failures.log.error)
  }
  const failed = (error: unknown): object => {
    const { code, message, details } = failures.describe(blameQuery(name, error), { codec: request.codec })
    return { ...details, code, message }
  }
  try {
    const opened = await operation.open(input.parsed, call)
    const next =
      typeof opened === 'function'
        ? readFeed(
            reportIfSlow<void, ReturnType<typeof opened>>(node, name, () => checkSynchronous(name, opened())),
            createFormat(checked),
            failed,
          )
        : await followLog(opened, checked, call, failed)
    call.defer(node.defer(call.wake))
    const open = (wake: () => void): EventFeed => {
      call.wakeStream = wake
      return { next: () => (node.isOutdated ? null : next()), close }
    }
    return streams.open(request.peer, open, !operation.worksWithoutMajority)
  } catch (error) {
    close()
    throw error
  }
}

function readFeed(feed: Feed<unknown>, format: Format, failed: FeedOptions['failed']): EventFeed['next'] {
  let hasFailed = false
  return () => {
    try {
      const values = hasFailed ? null : feed()
      return values?.map((value) => format('item', value)).join('') ?? null
    } catch (error) {
      hasFailed = true
      return eventText('failed', failed(error))
    }
  }
}

async function followLog(
  { select }: Followed,
  checked: CheckedCall,
  call: StreamCall,
  failed: FeedOptions['failed'],
): Promise<EventFeed['next']> {
  const { node, wake } = call
  const { name } = checked
  // After this read, the replica has applied every entry that the client can have seen at another node.
  await node.read(() => undefined)
  if (node.isOutdated) throw versionSwitched()
  const format = createFormat(checked)
  const report =
    select === null
      ? reportEvents(format)
      : reportSelected(
          reportIfSlow(node, name, (state) => checkSynchronous(name, select(state as never))),
          format,
        )
  const feed = new HistoryFeed({
    replica: node.replica,
    report,
    position: checked.request.position,
    wake,
    failed,
  })
  call.defer(feed.close)
  return () => feed.next()
}
