// Hooks through which components run queries, submit commands and watch streams.
//
// A query stays up to date by means of a refresh key: an arbitrary value that makes the query run again
// whenever it changes. The end of this file provides refresh keys driven by a stream or by the clock.

import { computed, signal } from '@preact/signals'
import type { ServiceError } from '@quorate/client'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { isPageVisible, nodes, notice, now } from './group.ts'
import { type Call, isTemporary, type Query, retryMs, type Watch } from './requests.ts'

const pollIntervalMs = 2_000
const leasePollIntervalMs = 5_000

export interface Fetched<T> {
  readonly data?: T | undefined
  readonly error?: ServiceError | undefined
}

interface LoadRequest {
  readonly inputJson: string
  readonly refreshKey: unknown
  readonly nodeUrl: string
  isPending: boolean
}

/**
 * Returns the result of a query. The query runs again when the input or `refreshKey` changes, at
 * another node, and after a temporary error. An error leaves the earlier data in place.
 *
 * @param query must select the same query in every render
 * @param input the query's input, or `null` to send no request
 */
export function useQuery<Input, Result>(
  query: Query<Input, Result>,
  input: NoInfer<Input> | null,
  refreshKey: unknown = 0,
): Fetched<Result> {
  return useLoader(input, refreshKey, (queryInput, signal) => nodes.query(query, queryInput, signal))
}

/** Like `useQuery`, for data that takes several requests. Passing a different `load` does not reload it. */
export function useLoader<Input, T>(
  input: Input | null,
  refreshKey: unknown,
  load: (input: Input, signal: AbortSignal) => Promise<T>,
): Fetched<T> {
  const inputJson = JSON.stringify({ input })
  const [response, setResponse] = useState<Fetched<T> & { readonly inputJson?: string }>({})
  const request = useLoadRequest(inputJson, refreshKey)

  useEffect(() => {
    if (input === null) return undefined

    const controller = new AbortController()
    let retryTimer: ReturnType<typeof setTimeout> | undefined

    const settle = (outcome: Fetched<T>): void => {
      if (controller.signal.aborted) return

      request.isPending = false
      setResponse((previous) => {
        const retained = previous.inputJson === inputJson ? previous : {}
        return { ...retained, ...outcome, inputJson }
      })
    }

    const send = (): void => {
      void load(input, controller.signal).then(
        (data) => settle({ data, error: undefined }),
        (error) => {
          settle({ error })
          if (isTemporary(error) && !controller.signal.aborted) retryTimer = setTimeout(send, retryMs)
        },
      )
    }

    send()

    return () => {
      clearTimeout(retryTimer)
      controller.abort()
    }
  }, [request])

  return response.inputJson === inputJson ? response : {}
}

/**
 * Returns the same object in every render until a new request is due. A new input replaces the request
 * immediately. A new refresh key or node waits for the pending response, because frequent changes would
 * otherwise abort every request.
 */
function useLoadRequest(inputJson: string, refreshKey: unknown): LoadRequest {
  const nodeUrl = nodes.url.value
  const next = { inputJson, refreshKey, nodeUrl, isPending: true }
  const latest = useRef<LoadRequest>(next)

  const hasNewInput = latest.current.inputJson !== inputJson
  const isOutdated = latest.current.refreshKey !== refreshKey || latest.current.nodeUrl !== nodeUrl
  if (hasNewInput || (isOutdated && !latest.current.isPending)) latest.current = next

  return latest.current
}

/** Keeps the last data until the next response arrives, even if the input has changed. */
export function useLastData<T>(response: Fetched<T>): Fetched<T> {
  const [lastData, setLastData] = useState(response.data)
  if (response.data !== undefined && response.data !== lastData) setLastData(response.data)

  return { ...response, data: response.data ?? lastData }
}

interface CommandState {
  readonly isRunning: boolean
  readonly error: ServiceError | undefined
}

export interface Command extends CommandState {
  /**
   * Submits a command and returns whether it succeeded. A failure is reported through `error`.
   *
   * @param success the notice shown on success, or a function that handles the result and returns the notice
   * @param pinnedUrl URL of the only node that may receive the command
   */
  run<Result>(
    command: Call<Result>,
    success: string | ((result: Result) => string),
    pinnedUrl?: string,
  ): Promise<boolean>
}

/** Number of commands that this page has submitted successfully. */
export const completedCommands = signal(0)

export function useCommand(): Command {
  const [state, setState] = useState<CommandState>({ isRunning: false, error: undefined })

  // An error such as "This node has no majority" does not apply to the node that the user chooses next.
  useLayoutEffect(() => {
    const { error } = state
    if (error?.code === 'unavailable' && error.outcome !== 'unknown') setState({ ...state, error: undefined })
  }, [nodes.choice.value])

  return {
    ...state,
    async run(command, success, pinnedUrl) {
      setState({ isRunning: true, error: undefined })

      try {
        const result = await nodes.submit(command, pinnedUrl)
        setState({ isRunning: false, error: undefined })
        completedCommands.value += 1
        notice.value = typeof success === 'string' ? success : success(result)
        return true
      } catch (error) {
        setState({ isRunning: false, error: error as ServiceError })
        return false
      }
    },
  }
}

/**
 * Watches a feed while the component is mounted and the page is visible. Returns the error if the nodes
 * reject the watch.
 *
 * @param input the watch's input, or `null` to watch nothing
 * @param listener receives each item, with `isFirst` set for the first item of each stream
 */
export function useWatch<Input, Value>(
  watch: Watch<Input, Value>,
  input: NoInfer<Input> | null,
  listener: (item: Value, isFirst: boolean) => void,
): ServiceError | undefined {
  const [error, setError] = useState<ServiceError>()

  // The ref lets each render replace the listener without restarting the stream.
  const latestListener = useRef(listener)
  latestListener.current = listener
  const isActive = isPageVisible.value

  useEffect(() => {
    if (input === null || !isActive) return undefined

    return nodes.follow(watch, input, (snapshot, isFirst) => {
      setError(snapshot.error)
      if (snapshot.isLive) latestListener.current(snapshot.value as Value, isFirst)
    })
  }, [JSON.stringify(input), isActive])

  return error
}

/**
 * Returns a refresh key that changes when a stream reports something, at most once per `throttleMs`. It also
 * changes immediately after each of the user's own commands.
 */
export function useWatchRefreshKey<Input>(
  watch: Watch<Input, unknown>,
  input: NoInfer<Input>,
  throttleMs = 500,
): number {
  const [changeCount, setChangeCount] = useState(0)
  const timer = useRef<ReturnType<typeof setTimeout> | undefined>(undefined)

  useWatch(watch, input, () => {
    timer.current ??= setTimeout(() => {
      timer.current = undefined
      setChangeCount((count) => count + 1)
    }, throttleMs)
  })

  return changeCount + completedCommands.value
}

const pollTick = computed(() => Math.floor(now.value / pollIntervalMs))

/** Like `useWatchRefreshKey`, but driven by the clock, for data whose changes no stream reports. */
export function usePollRefreshKey(): number {
  return completedCommands.value + pollTick.value
}

/** A refresh key for data with leases, which must be polled because no stream reports their renewals. */
export const leaseRefreshKey = computed(() => Math.floor(now.value / leasePollIntervalMs))
