// State that the whole page shares: the group's status, the user's identity and permissions, and the notice.
//
// The page talks to one node at a time, the current node, and shows the group as that node sees it. It
// moves to another node when the current one fails or loses its majority, unless the user has chosen a node.
// The token and the choice last as long as the browser tab.

import { computed, effect, signal } from '@preact/signals'
import { type Identity, type LiveSnapshot, ServiceError, type Status } from '@quorate/client'
import { NodeUrls } from './node-urls.ts'
import { isTemporary, type NodeChoice, Requests, retryMs } from './requests.ts'
import { parseToken } from './tokens.ts'

export type Role = Identity['role']

/** Each role includes the roles before it. */
const roles: readonly Role[] = ['reader', 'client', 'operator']

const tokenStorageKey = 'quorate-token'

/** The status stream is reopened after this much silence. Nodes send their status every second. */
const statusSilenceMs = 4_000

/** How long the page may look for another node before it reports that it is disconnected. */
const failoverGraceMs = 3_000

/** An open node does not announce that it has started to ignore a token, so the page has to ask. */
const identityPollIntervalMs = 5_000

/** The nodes' URLs if a playground served this page, and empty if a node did. */
export const playgroundUrls =
  document.querySelector<HTMLMetaElement>('meta[name=playground]')?.content.split(' ') ?? []

const initialUrl = playgroundUrls[0] ?? new URL('.', location.href).href

/** It contains the URL, because a proxy may serve the pages of several groups from one origin. */
const choiceStorageKey = `quorate-node ${initialUrl}`

const nodeUrls = new NodeUrls(initialUrl, playgroundUrls)

export const nodes = new Requests(initialUrl, parseToken(sessionStorage.getItem(tokenStorageKey)))
nodes.setFallbacks([initialUrl, ...playgroundUrls])
nodes.choose(JSON.parse(sessionStorage.getItem(choiceStorageKey) ?? 'null'))

effect(() => {
  const choice = nodes.choice.value
  if (choice === null) {
    sessionStorage.removeItem(choiceStorageKey)
  } else {
    sessionStorage.setItem(choiceStorageKey, JSON.stringify(choice))
  }
})

/** The latest status from the current node; `null` until the first one arrives. */
export const status = signal<Status | null>(null)

/** Wall-clock time according to the current node. */
export const now = computed(() => status.value?.timeMs ?? Date.now())

/** Set while no node sends its status. `rejection` is the reason that a node gave, if one responded at all. */
export const disconnection = signal<{ readonly rejection: string | null } | null>(null)

/** The user's identity; `undefined` until the first query for it settles, and `null` if that query failed. */
export const identity = signal<Identity | null | undefined>(undefined)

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
    // Reading the signal restarts the grace period when the user chooses another node.
    void nodes.choice.value

    disconnection.value = null
    return isLive.value || !isFollowing.value ? undefined : reportDisconnection()
  })

  effect(() => {
    if (!isLive.value || !isFollowing.value) return undefined

    const timer = setInterval(fetchIdentity, identityPollIntervalMs)
    return () => clearInterval(timer)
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

/**
 * Sets `disconnection` after the grace period, and keeps it up to date until the returned function is called.
 * A stream does not tell why it cannot open, so this sends queries.
 */
function reportDisconnection(): () => void {
  const controller = new AbortController()
  let timer = setTimeout(update, failoverGraceMs)

  async function update(): Promise<void> {
    disconnection.value ??= { rejection: null }

    const rejection = await nodes
      .query(({ admin }) => admin.query.status, undefined, controller.signal)
      .then(
        () => null,
        ({ cause }) => (cause instanceof ServiceError ? cause.message : null),
      )
    if (controller.signal.aborted) return

    disconnection.value = { rejection }
    timer = setTimeout(update, retryMs)
  }

  return () => {
    clearTimeout(timer)
    controller.abort()
  }
}

function applyStatus(report: Status, senderUrl: string): void {
  const previous = status.peek()
  if (previous !== null && previous.node !== report.node) {
    notice.value = `The page now uses node ${report.node}.`
  }

  nodeUrls.record(report, senderUrl)
  status.value = report

  nodes.switchTo(senderUrl)
  nodes.setFallbacks(nodeUrls.listFallbacks(report))

  const choice = nodes.choice.peek()
  if (choice !== null) {
    if (choice.node !== report.node) chooseOtherUrl(choice)
    return
  }
  if (report.quorum) return

  // A user who opens the address of a node without a majority wants to see that node.
  const isOpenedNode = previous === null && senderUrl === initialUrl && playgroundUrls.length === 0
  if (isOpenedNode) {
    chooseNode(report.node)
  } else {
    void nodes.switchToMajority()
  }
}

/** Handles a response from another node than the chosen one, as when its URL leads to a load balancer. */
function chooseOtherUrl({ node, url }: NodeChoice): void {
  if (canChooseNode(node) && nodeUrls.find(node) !== url) {
    chooseNode(node)
    return
  }

  chooseNode(null)
  notice.value = `The page cannot stay with node ${node}, because another node responds at ${url}.`
}

/** Returns whether the page knows a URL of this node to which it may send the token. */
export function canChooseNode(node: number): boolean {
  const url = nodeUrls.find(node)
  return url !== undefined && nodes.canUse(url)
}

/** Makes the page use only this node, or any node if it is `null`. */
export function chooseNode(node: number | null): void {
  if (node === null) {
    nodes.choose(null)
    return
  }

  const url = nodeUrls.find(node)
  if (url !== undefined) nodes.choose({ node, url })
}

function fetchIdentity(): void {
  const token = nodes.token.peek()
  const request = nodes.query(({ admin }) => admin.query.identity, undefined)

  void request.then(
    (response) => {
      if (token === nodes.token.peek()) applyIdentity(response)
    },
    () => {
      // Without an identity, the page offers every action and leaves it to the nodes to deny access.
      identity.value ??= null
    },
  )
}

/** Records whose token the page uses. Only a token that a node has confirmed survives a reload. */
function applyIdentity(confirmed: Identity): void {
  const token = nodes.token.peek()
  if (confirmed.isProven && token !== null) sessionStorage.setItem(tokenStorageKey, token)

  if (JSON.stringify(confirmed) !== JSON.stringify(identity.peek())) identity.value = confirmed
}

function showRejection(error: ServiceError): void {
  if (error.code === 'unauthorized') {
    tokenPrompt.value = nodes.token.peek() === null ? 'The nodes require an access token.' : error.message
  } else {
    notice.value = error.message
  }
}

/** Switches to a token if the nodes know it. Otherwise, it changes nothing and returns the reason. */
export async function signIn(text: string): Promise<string | null> {
  const token = parseToken(text)
  if (token === null) return 'This is not a token. A token has no spaces, and only ASCII characters.'

  try {
    const owner = await nodes.identify(token)
    if (!owner.isProven) return 'The token is unknown, has expired, or was revoked.'

    switchToken(token)
    applyIdentity(owner)
    return null
  } catch (error) {
    if (error instanceof ServiceError) return error.message
    throw error
  }
}

/** Forgets the token, and reloads the page to drop all data that it has read with that token. */
export function signOut(): void {
  sessionStorage.removeItem(tokenStorageKey)
  switchToken(null)
  identity.value = undefined
  location.reload()
}

function switchToken(token: string | null): void {
  // The previous identity says nothing about the new token.
  if (identity.peek()) identity.value = null

  nodes.authenticate(token)
  tokenPrompt.value = null
}

/**
 * Uses and removes the token in an address ending in `#token=…`, as printed by `quorate serve --dev`. It does
 * not wait for the nodes to confirm the token, because a playground needs it even while they are down.
 */
function consumeAddressToken(): void {
  const text = /^#token=(.+)$/.exec(location.hash)?.[1]
  if (text === undefined) return

  history.replaceState(null, '', '#/')

  const token = parseToken(text)
  if (token === null) {
    notice.value = 'The link contains no valid token.'
  } else {
    switchToken(token)
  }
}

addEventListener('hashchange', consumeAddressToken)
consumeAddressToken()

/**
 * True if the nodes do not know who the user is, in which case they reject jobs that run a command or send a
 * request.
 */
export const isUserUnknown = computed(() => identity.value?.isProven === false)

/** True if the nodes admit everybody, and therefore accept a token that is not valid. */
export const isTokenIgnored = computed(() => isUserUnknown.value && nodes.token.value !== null)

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
