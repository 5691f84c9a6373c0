// Opens the stream of a watch.

import type { Readable } from 'node:stream'
import { typedJson } from '@quorate/client/internal'
import { Selection } from '@quorate/core/internal'
import type { WatchCall } from '../../service/call.ts'
import type { Feed, Followed, FollowedEvents, Since, WatchOperation } from '../../service/operation.ts'
import { checkSynchronous } from '../../service/shorthand.ts'
import type { Wait } from '../../service/waits.ts'
import { createFormat } from '../encoding/results.ts'
import { blameQuery, type Failures } from '../failures.ts'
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
  readonly ends: (() => void)[] = []
  wakeStream = (): void => {}
  readonly wake = (): void => this.wakeStream()

  follow<Value>(select: (state: unknown) => Value, show?: Followed['show']): Followed<Value> {
    return { select, show }
  }

  defer(end: () => void): void {
    this.ends.push(end)
  }
}

/**
 * The stream ends when the group switches to another version, and its client then opens that version's watch.
 */
export async function openWatch(
  checked: CheckedCall<WatchOperation>,
  options: StreamOptions & { readonly failures: Failures },
): Promise<Readable> {
  const { failures, scheduler } = options
  const { instance, operation, name, request, input } = checked
  const { node } = instance
  const call = new StreamCall(instance, request, name, scheduler)
  const close = (): void => {
    for (const end of call.ends.splice(0)) runCallback(end, failures.log.error)
  }
  try {
    const opened = await operation.open(input.parsed, call)
    const feed =
      typeof opened === 'function' ? readFeed(opened, checked, call) : await followLog(opened, checked, call)
    call.defer(() => feed.close())
    call.defer(node.defer(call.wake))
    call.defer(node.replica.on('quorum', call.wake))
    let hasFailed = false
    const next = (): string | null => {
      try {
        if (hasFailed || node.isOutdated) return null
        return node.isReadable ? feed.next() : ''
      } catch (error) {
        hasFailed = true
        const { code, message, details } = failures.describe(blameQuery(name, error), {
          codec: request.codec,
        })
        return eventText('failed', { ...details, code, message })
      }
    }
    const open = (wake: () => void): EventFeed => {
      call.wakeStream = wake
      return { next, close, heartbeat: () => (hasFailed ? '' : (feed.heartbeat?.() ?? '')) }
    }
    return openEventStream(options, request.peer, open, !operation.worksWithoutMajority)
  } catch (error) {
    close()
    throw error
  }
}

function readFeed(feed: Feed<unknown>, checked: CheckedCall, { node, wake }: StreamCall): EventFeed {
  const { name } = checked
  const { waits } = node
  const format = createFormat(checked)
  let last: { readonly epoch: string; readonly wait: Wait } | null = null
  const read = reportIfSlow(node, name, (state) => {
    const since = last?.epoch === waits.epoch ? lookBack(node.replica, last.wait.index) : null
    const values = checkSynchronous(name, feed(state as never, since))
    return values?.map((value) => format('item', value)).join('') ?? null
  })
  const close = (): void => last?.wait.cancel()
  // The feeds of `admin` must also work while the replica has no state.
  if (checked.instance.version.machine === undefined) return { next: () => read(undefined), close }
  return {
    next() {
      const { result, wait } = waits.track(read, wake)
      close()
      last = { epoch: waits.epoch, wait }
      return result
    },
    close,
  }
}

/** Returns `null` if the history no longer has the entry. */
function lookBack({ history }: StreamCall['node']['replica'], index: number): Since | null {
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
  // After this read, the replica has applied every entry that the client can have seen at another node
  // (C5.1).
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
  return new LiveQuery(reportIfSlow(node, name, select), showRows(followed, checked, call), options)
}

function showRows({ show }: Followed, { name, request }: CheckedCall, call: StreamCall): ShownRows | null {
  if (show === undefined) return null
  const run = (given: unknown[]) => checkSynchronous(name, show(...(given as Parameters<typeof show>)))
  const timed = reportIfSlow(call.node, name, guardRead(name, run))
  const id = JSON.stringify([
    request.body,
    typedJson.encode(call.caller),
    call.identity.role,
    call.identity.prefixes,
  ])
  return new ShownRows((...given) => timed(given), id)
}

/**
 * Runs a callback of a service. Neither its error nor its rejected promise may stop the node, or other
 * callbacks.
 */
function runCallback(callback: () => unknown, report: (error: unknown) => void): void {
  try {
    const result = callback()
    if (result instanceof Promise) result.catch(report)
  } catch (error) {
    report(error)
  }
}
