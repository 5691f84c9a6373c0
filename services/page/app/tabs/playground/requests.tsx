// Talks to the playground's own server, which keeps running while all nodes are down.
//
// The outcome of a request, such as "Bring node 1 back first", only holds in the situation in which it
// arrived, so it disappears as soon as a node's condition changes or the tour advances.

import { createContext, type JSX } from 'preact'
import { useContext, useEffect, useLayoutEffect, useState } from 'preact/hooks'
import type { PlaygroundState } from '../../../src/playground.ts'
import { isPageVisible, nodes } from '../../group/group.ts'

/** Provides the result of `summarizeSituation`. */
export const Situation = createContext('')

export function summarizeSituation({ nodes: members, tour }: PlaygroundState): string {
  // A node that is starting counts as down, or the error of a failed restart would vanish immediately.
  const conditions = members.map(({ process, isIsolated, report }) => [
    process === 'running',
    isIsolated,
    report?.isPrimary === true,
  ])

  return JSON.stringify([conditions, tour])
}

/** Holds a request's outcome until the situation changes. */
export function useOutcome<T>(): [T | null, (outcome: T | null) => void] {
  const [outcome, setOutcome] = useState<T | null>(null)
  useLayoutEffect(() => setOutcome(null), [useContext(Situation)])

  return [outcome, setOutcome]
}

function buildUrl(path: string, extraQuery = ''): string {
  const token = encodeURIComponent(nodes.token.value ?? '')
  return `playground/${path}?token=${token}${extraQuery}`
}

interface Requester {
  readonly isRunning: boolean

  /** Renders the last request's error, if it had one. */
  readonly failure: JSX.Element | null

  send(path: string, input?: object): Promise<void>
}

export function useRequest(): Requester {
  const [isRunning, setIsRunning] = useState(false)
  const [error, setError] = useOutcome<string>()

  async function send(path: string, input: object = {}): Promise<void> {
    setIsRunning(true)
    setError(null)

    const init = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(input),
    }

    setError(await fetch(buildUrl(path), init).then(readError, () => 'The playground does not respond.'))
    setIsRunning(false)
  }

  const failure =
    error === null ? null : (
      <p class="failure" role="alert">
        {error}
      </p>
    )

  return { isRunning, failure, send }
}

/** Returns the response's error message, or `null` on success. */
async function readError(response: Response): Promise<string | null> {
  if (response.ok) return null

  const body = await response.json()
  return body.error.message
}

/** The choice of slow motion lasts as long as the browser tab. */
const slowStorageKey = 'quorate-slow-motion'

/** Follows the playground's state: `null` until the first event and `lost` while the stream is broken. */
export function usePlaygroundState() {
  const [state, setState] = useState<PlaygroundState | 'lost' | null>(null)
  const [prefersSlow, setPrefersSlow] = useState<boolean | null>(() =>
    JSON.parse(sessionStorage.getItem(slowStorageKey) ?? 'null'),
  )

  const setIsSlow = (isChosen: boolean): void => {
    sessionStorage.setItem(slowStorageKey, JSON.stringify(isChosen))
    setPrefersSlow(isChosen)
  }

  // Without a tour, this is a developer's service, whose requests should not be slow by default.
  const hasTour = state !== null && state !== 'lost' && state.tour.length > 0
  const isSlow = prefersSlow ?? hasTour
  const url = isPageVisible.value ? buildUrl('events', `&slow=${isSlow}`) : null

  useEffect(() => {
    if (url === null) return undefined

    const events = new EventSource(url)
    events.onmessage = ({ data }) => setState(JSON.parse(data))
    events.onerror = () => setState('lost')
    return () => events.close()
  }, [url])

  return { state, isSlow, setIsSlow }
}
