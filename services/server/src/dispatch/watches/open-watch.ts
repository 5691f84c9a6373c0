// Opens the event stream of a watch. The watch's `open` function returns one of two sources:
//
// - A custom feed, which is a function that produces the values itself.
// - Something to follow in the log: a function of the state, or the machine's events. Such a stream has
//   positions, so the client can resume it at any node.

import type { Readable } from 'node:stream'
import { typedJson } from '@quorate/client/internal'
import type { Replica } from '@quorate/core'
import { Selection } from '@quorate/core/internal'
import type { WatchCall } from '../../service/call.ts'
import type { Feed, Followed, FollowedEvents, Since, WatchOperation } from '../../service/operation.ts'
import { checkSynchronous } from '../../service/shorthand.ts'
import type { Wait } from '../../service/waits.ts'
import { createFormat } from '../encoding/results.ts'
import { type Failures, wrapQueryError } from '../failures.ts'
import type { EventFeed, StreamOptions } from '../open-calls/event-streams.ts'
import { eventText, openEventStream } from '../open-calls/event-streams.ts'
import type { CheckedCall } from '../request.ts'
import { ReadCall, versionSwitched } from '../run/call.ts'
import { guardRead } from '../run/guarded-reads.ts'
import { reportIfSlow } from '../run/slow-queries.ts'
import { MachineEvents } from './history-feed.ts'
import { LiveQuery } from './live-query.ts'
import { ShownRows } from './shown-rows.ts'

class StreamCall extends ReadCall implements WatchCall {
  readonly #cleanups: (() => unknown)[] = []

  /** Set once the stream exists. The operation can get hold of `wake` before that, hence the indirection. */
  onWake: (() => void) | null = null

  readonly wake = (): void => this.onWake?.()

  follow<Value>(select: (state: unknown) => Value, show?: Followed['show']): Followed<Value> {
    return { select, show }
  }

  defer(cleanup: () => void): void {
    this.#cleanups.push(cleanup)
  }

  /** Runs the deferred functions. One that throws or rejects must not crash the node or block the others. */
  close(onError: (error: unknown) => void): void {
    for (const cleanup of this.#cleanups.splice(0)) {
      try {
        const result = cleanup()
        if (result instanceof Promise) result.catch(onError)
      } catch (error) {
        onError(error)
      }
    }
  }
}

/**
 * Opens a watch. Its stream closes when the group switches versions, and the client then reopens it with the
 * new version.
 */
export async function openWatch(
  checked: CheckedCall<WatchOperation>,
  options: StreamOptions & { readonly failures: Failures },
): Promise<Readable> {
  const { failures, scheduler } = options
  const { instance, operation, name, request, input } = checked
  const { node } = instance
  const call = new StreamCall(instance, request, name, scheduler)
  const close = (): void => call.close(failures.log.error)

  try {
    const source = await operation.open(input.parsed, call)
    const feed =
      typeof source === 'function'
        ? adaptCustomFeed(source, checked, call)
        : await followLog(source, checked, call)
    call.defer(() => feed.close())

    // Also wake the stream when this version of the service closes, and when the majority returns.
    call.defer(node.defer(call.wake))
    call.defer(node.replica.on('quorum', call.wake))

    const openFeed = (wake: () => void): EventFeed => {
      call.onWake = wake
      return { ...superviseFeed(feed, checked, failures), close }
    }
    return openEventStream(options, request.peer, openFeed, {
      needsMajority: !operation.worksWithoutMajority,
    })
  } catch (error) {
    close()
    throw error
  }
}

/** Runs a feed only while its version can read the state, and turns an error into a final `failed` event. */
function superviseFeed(
  feed: EventFeed,
  { instance, name, request }: CheckedCall,
  failures: Failures,
): Omit<EventFeed, 'close'> {
  const { node } = instance
  let hasFailed = false

  return {
    next() {
      try {
        if (hasFailed || node.isOutdated) return null
        return node.isReadable ? feed.next() : ''
      } catch (error) {
        hasFailed = true
        const failure = failures.describe(wrapQueryError(name, error), { codec: request.codec })
        return eventText('failed', { ...failure.details, code: failure.code, message: failure.message })
      }
    },

    heartbeat() {
      if (hasFailed) return ''
      return feed.heartbeat?.() ?? ''
    },
  }
}

/** Formats the values of a custom feed, and wakes the stream when something that the feed read changes. */
function adaptCustomFeed(feed: Feed<unknown>, checked: CheckedCall, { node, wake }: StreamCall): EventFeed {
  const { name } = checked
  const { waits } = node
  const format = createFormat(checked)

  let lastRead: { readonly scope: string; readonly wait: Wait } | null = null
  const cancelWait = (): void => lastRead?.wait.cancel()

  const read = reportIfSlow(node, name, (state) => {
    const since =
      lastRead?.scope === waits.indexScope ? changesSince(node.replica, lastRead.wait.index) : null
    const values = checkSynchronous(name, feed(state as never, since))
    return values?.map((value) => format('item', value)).join('') ?? null
  })

  // The feeds of a stateless service such as `admin` must also work while the replica has no state.
  const isStateless = checked.instance.version.machine === undefined
  if (isStateless) return { next: () => read(undefined), close: cancelWait }

  return {
    next() {
      const { result, wait } = waits.track(read, wake)
      cancelWait()
      lastRead = { scope: waits.indexScope, wait }
      return result
    },
    close: cancelWait,
  }
}

/** Returns the changes after a log entry, or `null` if the history no longer has that entry. */
function changesSince({ history }: Replica, index: number): Since | null {
  if (index < history.first || index > history.last) return null

  return {
    entries: () => history.since(index),
    *changes(rows) {
      const selection = Selection.of(rows) as Selection
      for (const change of selection.compare(history.at(index), history.at(history.last))) {
        if (typeof change !== 'string') yield change as never
      }
    },
  }
}

async function followLog(
  followed: Followed | FollowedEvents,
  checked: CheckedCall,
  call: StreamCall,
): Promise<EventFeed> {
  const { node, wake } = call
  const { name, request } = checked

  // After this read, the replica has applied every entry that the client could have seen elsewhere (C5.1).
  await call.read(() => undefined)
  if (node.isOutdated) throw versionSwitched()

  const { waits, replica } = node
  const options = {
    history: replica.history,
    waits,
    format: createFormat(checked),
    position: request.position,
    wake,
  }
  if ('includesEvent' in followed) return new MachineEvents(followed.includesEvent, options)

  const select = guardRead(name, (state) => checkSynchronous(name, followed.select(state as never)))
  return new LiveQuery(reportIfSlow(node, name, select), createShownRows(followed, checked, call), options)
}

function createShownRows(
  { show }: Followed,
  { name, request }: CheckedCall,
  call: StreamCall,
): ShownRows | null {
  if (show === undefined) return null

  const showSynchronously = (args: unknown[]) =>
    checkSynchronous(name, show(...(args as Parameters<typeof show>)))
  const timed = reportIfSlow(call.node, name, guardRead(name, showSynchronously))

  // `show` may depend on the input and on the caller, so a stream can only resume if both are unchanged.
  const { role, prefixes } = call.identity
  const id = JSON.stringify([request.body, typedJson.encode(call.caller), role, prefixes])

  return new ShownRows((...args) => timed(args), id)
}
