// State that the whole page shares: the group's status, the user's identity and permissions, and the notice.
//
// The page talks to one node at a time, the current node, and shows the group as that node sees it.

import { computed, effect, signal } from '@preact/signals'
import type { Identity, LiveSnapshot, NodeReport, ServiceError, Status } from '@quorate/client'
import { isTemporary, Requests } from './requests.ts'

export type Role = Identity['role']

/** Each role includes the roles before it. */
const roles: readonly Role[] = ['reader', 'client', 'operator']

const tokenStorageKey = 'quorate-token'

/** The status stream is reopened after this much silence. Nodes send their status every second. */
const statusSilenceMs = 4_000

/** How long the page may look for another node before it reports that it is disconnected. */
const failoverGraceMs = 3_000

/** The nodes' URLs if a playground served this page, and empty if a node did. */
export const playgroundUrls =
  document.querySelector<HTMLMetaElement>('meta[name=playground]')?.content.split(' ') ?? []

const initialUrl = playgroundUrls[0] ?? new URL('.', location.href).href

export const nodes = new Requests(initialUrl, sessionStorage.getItem(tokenStorageKey))
nodes.setFallbacks(playgroundUrls)

/** The latest status from the current node; `null` until the first one arrives. */
export const status = signal<Status | null>(null)

/** Wall-clock time according to the current node. */
export const now = computed(() => status.value?.timeMs ?? Date.now())

/** True while no node responds. */
export const isDisconnected = signal(false)

/** The user's identity; `undefined` until the first query for it settles, and `null` if that query failed. */
const identity = signal<Identity | null | undefined>(undefined)

/** Explains why the user must enter a token; `null` while the nodes do not ask for one. */
export const tokenPrompt = signal<string | null>(null)

/** A message about the latest event, such as a saved key. Screen readers read it aloud. */
export const notice = signal('')

/** A hidden page closes its streams, because a browser allows only six connections to each node. */
export const isPageVisible = signal(!document.hidden)

document.addEventListener('visibilitychange', () => {
  isPageVisible.value = !document.hidden
})

/**
 * Converts cluster time to wall-clock time. Locks and leases use cluster time, which is immune to clock
 * changes.
 */
export function toWallClock(clusterMs: number): number {
  const { timeMs, clusterTimeMs } = status.value ?? { timeMs: 0, clusterTimeMs: 0 }
  return clusterMs + timeMs - clusterTimeMs
}

/** Keeps `status` and the other signals in this file up to date while the page is visible. */
export function followGroup(): void {
  const isFollowing = computed(() => isPageVisible.value && tokenPrompt.value === null)
  const isLive = signal(false)

  effect(() => {
    isDisconnected.value = false
    if (isLive.value || !isFollowing.value) return undefined

    const timer = setTimeout(() => {
      isDisconnected.value = true
    }, failoverGraceMs)

    return () => clearTimeout(timer)
  })

  const onSnapshot = (snapshot: LiveSnapshot<Status>, isFirst: boolean): void => {
    const { value: report, url, error } = snapshot
    isLive.value = snapshot.isLive
    if (error !== undefined && !isTemporary(error)) showRejection(error)
    if (!snapshot.isLive || report === undefined) return

    if (isFirst) fetchIdentity()
    applyStatus(report, `${url}`)
  }

  effect(() => {
    if (!isFollowing.value) return undefined
    return nodes.follow(({ admin }) => admin.live.status, undefined, onSnapshot, statusSilenceMs)
  })
}

function applyStatus(report: Status, senderUrl: string): void {
  const previous = status.peek()
  if (previous !== null && previous.node !== report.node) {
    notice.value = `The page now uses node ${report.node}.`
  }

  status.value = report

  nodes.switchTo(senderUrl)
  nodes.setFallbacks(listFallbackUrls(report))
  if (!report.quorum) void nodes.switchToMajority()
}

/** Returns the URLs of the other nodes, with the ready nodes first. */
function listFallbackUrls(report: Status): string[] {
  const otherNodes = report.nodes.filter(({ node, url }) => node !== report.node && url !== null)
  const rank = ({ state }: NodeReport): number => (state === 'ready' ? 0 : 1)
  return otherNodes.sort((a, b) => rank(a) - rank(b)).map(({ url }) => `${url}`)
}

function fetchIdentity(): void {
  const request = nodes.query(({ admin }) => admin.query.identity, undefined)
  void request.then(
    (response) => {
      identity.value = response
    },
    () => {
      // Without an identity, the page offers every action and leaves it to the nodes to deny access.
      identity.value ??= null
    },
  )
}

function showRejection(error: ServiceError): void {
  if (error.code === 'unauthorized') {
    tokenPrompt.value = nodes.token.peek() === null ? 'The nodes require an access token.' : error.message
  } else {
    notice.value = error.message
  }
}

/** Authenticates with `token` until the browser tab is closed. */
export function enterToken(token: string): void {
  sessionStorage.setItem(tokenStorageKey, token)
  nodes.authenticate(token)
  tokenPrompt.value = null
}

/** Uses and removes the token in an address ending in `#token=…`, as printed by `quorate serve --dev`. */
function consumeAddressToken(): void {
  const token = /^#token=(.+)$/.exec(location.hash)?.[1]
  if (token === undefined) return

  history.replaceState(null, '', '#/')
  enterToken(token)
}

addEventListener('hashchange', consumeAddressToken)
consumeAddressToken()

/**
 * True if the nodes do not know who the user is, in which case they reject jobs that run a command or send a
 * request.
 */
export const isUserUnknown = computed(() => identity.value?.isProven === false)

/** True once the page knows which actions to offer. Until then, its requests might be rejected. */
export const isIdentified = computed(() => identity.value !== undefined)

/** True if the user may only use names with certain prefixes. */
export const isRestricted = computed(() => Boolean(identity.value?.prefixes))

/** Returns the user's prefixes for one kind of name, such as `keys`. The empty prefix allows every name. */
export function allowedPrefixes(kind: string): readonly string[] {
  const prefixes = identity.value?.prefixes
  if (!prefixes) return ['']
  return prefixes[kind] ?? []
}

export function mayUse(kind: string, name: string): boolean {
  return allowedPrefixes(kind).some((prefix) => name.startsWith(prefix))
}

/** Restricted users only see their own sessions. A session's name starts with its client's name. */
export function maySeeSession(session: string): boolean {
  return !isRestricted.value || session.startsWith(`${identity.value?.name}:`)
}

/** Returns a message if the user is known to lack the required role, and `null` otherwise. */
export function explainDenial(requiredRole: Role): string | null {
  const userRole = identity.value?.role
  if (userRole === undefined || roles.indexOf(userRole) >= roles.indexOf(requiredRole)) return null
  return `This needs the role ${requiredRole}, but your token has the role ${userRole}.`
}
