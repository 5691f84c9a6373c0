// State that all parts of the page share, such as the group's status, and hooks for requests to the nodes.

import { computed, effect, signal } from '@preact/signals'
import type { Identity, LiveSnapshot, ServiceError, Status } from '@quorate/client'
import { useEffect, useRef, useState } from 'preact/hooks'
import { type Call, isTemporary, type Query, Requests, retryMs, type Watch } from './requests.ts'

const tokenName = 'quorate-token'

/** URLs of the nodes, if a playground has served this page. Empty if a node has. */
export const playgroundUrls =
  document.querySelector<HTMLMetaElement>('meta[name=playground]')?.content.split(' ') ?? []

export const nodes = new Requests(
  playgroundUrls[0] ?? new URL('.', location.href).href,
  sessionStorage.getItem(tokenName),
)
nodes.know(playgroundUrls)

/** The newest report of the node in use; `null` until there is one. */
export const status = signal<Status | null>(null)
/** Time of day by the clock of the node in use. */
export const now = computed(() => status.value?.timeMs ?? Date.now())
/**
 * Converts cluster time to the time of day. Locks and leases use cluster time, which no change of a clock
 * affects.
 */
export function timeOfDay(clusterMs: number): number {
  const { timeMs, clusterTimeMs } = status.value ?? { timeMs: 0, clusterTimeMs: 0 }
  return clusterMs + timeMs - clusterTimeMs
}
/**
 * Grows every five seconds. Data with leases is then requested again, because no stream reports their
 * renewals.
 */
export const leaseNews = computed(() => Math.floor(now.value / 5_000))
/** True while no node responds. */
export const isDisconnected = signal(false)
/** The user of this page; `undefined` until the nodes were asked, and `null` if they did not respond. */
const identity = signal<Identity | null | undefined>(undefined)
/** Reason why the nodes ask for a token; `null` while they do not. */
export const tokenWanted = signal<string | null>(null)
/** Message about the latest event, such as a saved key. Screen readers read it aloud. */
export const notice = signal('')

/**
 * True while the page is shown. Hidden pages end their streams, because a browser allows only six connections
 * to each node.
 */
export const isShown = signal(!document.hidden)
document.addEventListener('visibilitychange', () => {
  isShown.value = !document.hidden
})

/** Keeps `status` and the other signals of this file up to date while the page is shown. */
export function followGroup(): void {
  const isFollowing = computed(() => isShown.value && tokenWanted.value === null)
  const isLive = signal(false)
  effect(() => {
    isDisconnected.value = false
    if (isLive.value || !isFollowing.value) return undefined
    const timer = setTimeout(() => {
      isDisconnected.value = true
    }, failOverMs)
    return () => clearTimeout(timer)
  })
  effect(() => {
    if (!isFollowing.value) return undefined
    return nodes.follow(({ admin }) => admin.live.status, undefined, receive, statusSilenceMs)
  })
  function receive(snapshot: LiveSnapshot<Status>, isFirst: boolean): void {
    const { value: report, url, error } = snapshot
    isLive.value = snapshot.isLive
    if (error !== undefined && !isTemporary(error)) rejected(error)
    if (!snapshot.isLive || report === undefined) return
    if (isFirst) identify()
    const before = status.peek()
    if (before !== null && before.node !== report.node) {
      notice.value = `The page now uses node ${report.node}.`
    }
    status.value = report
    nodes.use(`${url}`)
    nodes.know(otherUrls(report))
    if (!report.quorum) void nodes.followMajority()
  }
}

/** A status stream that is silent for this long is opened again. Nodes send the status each second. */
const statusSilenceMs = 4_000
/** The page gets this long to find another node, before `isDisconnected` becomes true. */
const failOverMs = 3_000

/** Returns the URLs of the other nodes. Those that are ready come first. */
function otherUrls({ node: own, nodes: reports }: Status): string[] {
  const others = reports.filter(({ node, url }) => node !== own && url !== null)
  const isReady = ({ state }: { readonly state: string }): number => Number(state === 'ready')
  return others.sort((a, b) => isReady(b) - isReady(a)).map(({ url }) => `${url}`)
}

function identify(): void {
  void nodes
    .query(({ admin }) => admin.query.identity, undefined)
    .then(
      (response) => {
        identity.value = response
      },
      // Without an identity, the page offers all actions, and the nodes reject those that are not allowed.
      () => {
        identity.value ??= null
      },
    )
}

function rejected(error: ServiceError): void {
  if (error.code === 'unauthorized') {
    tokenWanted.value = nodes.token.peek() === null ? 'The nodes require an access token.' : error.message
  } else {
    notice.value = error.message
  }
}

export function enterToken(token: string): void {
  sessionStorage.setItem(tokenName, token)
  nodes.authenticate(token)
  tokenWanted.value = null
}

/**
 * Takes the token from an address that ends with `#token=…`. `quorate serve --dev` prints such an address.
 */
function takeToken(): void {
  const [, token] = /^#token=(.+)$/.exec(location.hash) ?? []
  if (token === undefined) return
  history.replaceState(null, '', '#/')
  enterToken(token)
}

addEventListener('hashchange', takeToken)
takeToken()

/**
 * True if the nodes do not know who the user is. They then reject jobs that run a command or send a request.
 */
export const isUserUnknown = computed(() => identity.value?.isProven === false)

/** True once the page knows what to offer. Until then, its requests might be rejected. */
export const isIdentified = computed(() => identity.value !== undefined)

/** True if the user may use only names with certain prefixes. */
export const isRestricted = computed(() => Boolean(identity.value?.prefixes))

/** Returns the prefixes of the names of a kind, such as `keys`, that the user may use. */
export function prefixesOf(kind: string): readonly string[] {
  const prefixes = identity.value?.prefixes
  return prefixes ? (prefixes[kind] ?? []) : ['']
}

export const mayUse = (kind: string, name: string): boolean =>
  prefixesOf(kind).some((prefix) => name.startsWith(prefix))

/** Returns whether the user may see a session. The name of a session starts with that of its client. */
export const maySee = (session: string): boolean =>
  !isRestricted.value || session.startsWith(`${identity.value?.name}:`)

type Role = Identity['role']

/** Each role includes the roles before it. */
const roles: readonly Role[] = ['reader', 'client', 'operator']

/** Returns a message if the user's role does not include `role`, and otherwise `null`. */
export function denialOf(role: Role): string | null {
  const own = identity.value?.role
  if (own === undefined || roles.indexOf(own) >= roles.indexOf(role)) return null
  return `This needs the role ${role}, but your token has the role ${own}.`
}

export interface Fetched<T> {
  readonly data?: T | undefined
  readonly error?: ServiceError | undefined
}

interface LastRequest {
  readonly key: string
  readonly revision: unknown
  isPending: boolean
}

/**
 * Returns the result of a query. Asks again if the input or `revision` changes, and after a temporary error.
 * An error does not remove older data.
 *
 * @param query must select the same query in each render
 * @param input `null` sends no request
 */
export function useQuery<Input, Result>(
  query: Query<Input, Result>,
  input: NoInfer<Input> | null,
  revision: unknown = 0,
): Fetched<Result> {
  return useLoaded(input, revision, (given, signal) => nodes.query(query, given, signal))
}

/** Like `useQuery`, for data that takes several requests. Passing another `load` does not repeat them. */
export function useLoaded<Input, T>(
  input: Input | null,
  revision: unknown,
  load: (input: Input, signal: AbortSignal) => Promise<T>,
): Fetched<T> {
  const key = JSON.stringify({ input })
  const [response, setResponse] = useState<Fetched<T> & { readonly key?: string }>({})
  const last = useRef<LastRequest>({ key, revision, isPending: true })
  const { isPending } = last.current
  // A new revision waits until the previous request has its response. Otherwise, frequent changes would abort
  // each request.
  if (last.current.key !== key || (!isPending && last.current.revision !== revision)) {
    last.current = { key, revision, isPending: true }
  }
  const request = last.current
  useEffect(() => {
    if (input === null) return undefined
    const end = new AbortController()
    const settle = (next: Fetched<T>): void => {
      if (end.signal.aborted) return
      request.isPending = false
      setResponse((before) => ({ ...(before.key === key && before), ...next, key }))
    }
    const send = (): void =>
      void load(input, end.signal).then(
        (data) => settle({ data, error: undefined }),
        (error) => {
          settle({ error })
          if (isTemporary(error) && !end.signal.aborted) timer = setTimeout(send, retryMs)
        },
      )
    let timer: ReturnType<typeof setTimeout> | undefined
    send()
    return () => {
      clearTimeout(timer)
      end.abort()
    }
  }, [request])
  return response.key === key ? response : {}
}

/** Keeps the last data until the next response arrives, even if the input has changed. */
export function useLast<T>(response: Fetched<T>): Fetched<T> {
  const [last, setLast] = useState(response.data)
  if (response.data !== undefined && response.data !== last) setLast(response.data)
  return { ...response, data: response.data ?? last }
}

export interface Command {
  readonly isRunning: boolean
  readonly error: ServiceError | undefined
  /**
   * Submits a command. If it succeeds, returns true and shows the notice `done`, which can depend on the
   * result.
   *
   * @param only URL of the only node that may receive the command
   */
  run<Result>(
    command: Call<Result>,
    done: string | ((result: Result) => string),
    only?: string,
  ): Promise<boolean>
}

/** Number of commands of this page that have succeeded. */
export const commandsDone = signal(0)

export function useCommand(): Command {
  const [state, setState] = useState<Pick<Command, 'isRunning' | 'error'>>({
    isRunning: false,
    error: undefined,
  })
  return {
    ...state,
    async run(command, done, only) {
      setState({ isRunning: true, error: undefined })
      try {
        const result = await nodes.submit(command, only)
        setState({ isRunning: false, error: undefined })
        commandsDone.value += 1
        notice.value = typeof done === 'string' ? done : done(result)
        return true
      } catch (error) {
        setState({ isRunning: false, error: error as ServiceError })
        return false
      }
    },
  }
}

/**
 * Passes each item of a feed to `receive` while the component and the page are shown, unless the input is
 * `null`. Returns the error if the nodes reject the watch.
 *
 * @param receive `isFirst` is true for the first item of each stream
 */
export function useWatch<Input, Value>(
  watch: Watch<Input, Value>,
  input: NoInfer<Input> | null,
  receive: (item: Value, isFirst: boolean) => void,
): ServiceError | undefined {
  const [error, setError] = useState<ServiceError>()
  const latest = useRef(receive)
  latest.current = receive
  const isActive = isShown.value
  useEffect(() => {
    if (input === null || !isActive) return undefined
    return nodes.follow(watch, input, ({ value, isLive, error }, isFirst) => {
      setError(error)
      if (isLive) latest.current(value as Value, isFirst)
    })
  }, [JSON.stringify(input), isActive])
  return error
}

/**
 * Returns a number that grows when a stream reports something, but at most once in `pauseMs`. It grows
 * immediately after the user's own commands.
 */
export function useNews<Input>(watch: Watch<Input, unknown>, input: NoInfer<Input>, pauseMs = 500): number {
  const [news, setNews] = useState(0)
  const timer = useRef<ReturnType<typeof setTimeout> | undefined>(undefined)
  useWatch(watch, input, () => {
    timer.current ??= setTimeout(() => {
      timer.current = undefined
      setNews((count) => count + 1)
    }, pauseMs)
  })
  return news + commandsDone.value
}

/** Like `useNews`, for data whose changes no stream reports. The number grows every two seconds. */
export const usePulse = (): number => commandsDone.value + pulse.value

const pulse = computed(() => Math.floor(now.value / 2_000))
