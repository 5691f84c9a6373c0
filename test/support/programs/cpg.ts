// A child process that holds `Cpg` and `Quorum` handles, which the test refers to by name. It reports every
// callback as an event. The test's side is cpg-client.ts.

import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { nativeCallbackCount } from '@quorate/corosync-ffi'
import {
  Cpg,
  type CpgGuarantee,
  type CpgHandlers,
  type DispatchFlag,
  type HandleOptions,
  Quorum,
  type QuorumHandlers,
  type TrackFlag,
} from '@quorate/cpg-transport'
import { named, report, serve } from '../remote.ts'
import { waitUntil } from '../wait-until.ts'

const handles = new Map<string, Cpg>()
const quorums = new Map<string, Quorum>()

/** Functions to call after a message was reported. The keys have the form `HANDLE TEXT`. */
const reactions = new Map<string, () => void>()

/** Delivered messages that a handle keeps. `text` is a copy from the time of delivery. */
const keptMessages = new Map<string, { bytes: Uint8Array; text: string }[]>()

const streamTimers = new Map<string, NodeJS.Timeout>()

const handle = (name: string): Cpg => named(handles, name)

/** Returns the result of `call` or, if it throws, the error's code. */
function resultOrErrorCode(call: () => unknown): unknown {
  try {
    return call()
  } catch (error) {
    return (error as { code?: string }).code
  }
}

const reportedBytesMax = 100
const decodePrefix = (bytes: Uint8Array): string =>
  Buffer.from(bytes.subarray(0, reportedBytesMax)).toString()

function cpgHandlers(name: string): CpgHandlers {
  return {
    deliver: ({ group, from, bytes }) => {
      const text = decodePrefix(bytes)
      report({ type: 'deliver', name, group, from, text, length: bytes.length })
      keptMessages.get(name)?.push({ bytes, text })
      reactions.get(`${name} ${text}`)?.()
    },
    confchg: (change) => report({ type: 'confchg', name, ...change }),
    totemConfchg: (change) => report({ type: 'totem', name, ...change }),
    down: (error) => report({ type: 'down', name, message: error.message }),
  }
}

function quorumHandlers(name: string): QuorumHandlers {
  return {
    quorum: (notification) => report({ type: 'quorum', name, ...notification }),
    nodelist: (notification) => report({ type: 'nodelist', name, ...notification }),
    down: (error) => report({ type: 'down', name, message: error.message }),
  }
}

/** Number of messages that the daemon rejected, by handle. */
const refusals = new Map<string, number>()

/** Multicasts a message. Tries again until the daemon accepts it. */
async function mcastWithRetry(name: string, bytes: Uint8Array): Promise<void> {
  await waitUntil(() => {
    const isAccepted = handle(name).mcast(bytes)
    if (!isAccepted) refusals.set(name, (refusals.get(name) ?? 0) + 1)
    return isAccepted
  })
}

const cpgOperations = {
  async open(name: string, options: HandleOptions = {}) {
    handles.set(name, await Cpg.open(cpgHandlers(name), options))
  },

  join: (name: string, group: string) => handle(name).join(group),
  leave: (name: string) => handle(name).leave(),

  /** Makes a call while a join is in flight. A separate request from the test could arrive too late. */
  async callDuringJoin(name: string, group: string, call: 'members' | 'mcast') {
    const joining = handle(name).join(group)
    try {
      return call === 'members' ? handle(name).members(group) : handle(name).mcast(Buffer.from('lost'))
    } finally {
      await joining
    }
  },

  close: (name: string) => handle(name).close(),
  mcast: (name: string, text: string, guarantee?: CpgGuarantee) =>
    handle(name).mcast(Buffer.from(text), guarantee),
  mcastParts: (name: string, parts: string[]) => handle(name).mcast(parts.map((part) => Buffer.from(part))),
  mcastLength: (name: string, length: number) => mcastWithRetry(name, Buffer.alloc(length, 'x')),

  async flood(name: string, count: number, length: number) {
    for (let i = 0; i < count; i++) await mcastWithRetry(name, Buffer.from(`${i}`.padEnd(length, ' ')))
  },

  refusals: (name: string) => refusals.get(name) ?? 0,

  /** Multicasts `count` messages without retrying. Returns how many the daemon accepted. */
  mcastAtOnce(name: string, count: number, length: number) {
    const bytes = Buffer.alloc(length)
    const results = Array.from({ length: count }, () => handle(name).mcast(bytes))
    return results.filter(Boolean).length
  },

  /**
   * Multicasts PREFIX0, PREFIX1, … about every millisecond, until `stopStream`. Spaces pad them to `length`.
   */
  stream(name: string, prefix: string, length = 0) {
    let next = 0
    const send = (): void => {
      const text = `${prefix}${next}`
      const isAccepted = handle(name).mcast(Buffer.from(text.padEnd(length)))
      if (!isAccepted) return

      next++
      report({ type: 'sent', name, text })
    }
    streamTimers.set(name, setInterval(send, 1))
  },

  stopStream: (name: string) => clearInterval(streamTimers.get(name)),
  dispatch: (name: string, flag: DispatchFlag) => handle(name).dispatch(flag),
  get: (
    name: string,
    property: 'nodeid' | 'self' | 'atomicBytesMax' | 'flowControlState' | 'context' | 'open' | 'fd',
  ) => handle(name)[property],

  setContext(name: string, context: bigint) {
    handle(name).context = context
  },

  members: (name: string, group: string) => handle(name).members(group),
  groups: (name: string, type: 'ALL' | 'NAME_ONLY') => handle(name).groups(type),
  groupMembers: (name: string, group: string) => handle(name).groups('ONE_GROUP', group),

  /** Starts keeping the messages that a handle delivers, for `keptIntact`. */
  keep(name: string) {
    keptMessages.set(name, [])
  },

  /** Returns how many of the kept messages have not changed since their delivery. */
  keptIntact: (name: string) =>
    named(keptMessages, name).filter(({ bytes, text }) => decodePrefix(bytes) === text).length,

  closeOn(name: string, text: string) {
    reactions.set(`${name} ${text}`, () => void handle(name).close())
  },

  /** Dispatches `target` during the delivery of `text`, and reports the outcome as an event's `type`. */
  dispatchOn(name: string, text: string, target = name) {
    const dispatch = (): unknown => resultOrErrorCode(() => handle(target).dispatch('ALL'))
    reactions.set(`${name} ${text}`, () => report({ type: dispatch(), name }))
  },

  /** Multicasts `response` during the delivery of `text`, or as soon afterwards as the daemon accepts it. */
  respondOn(name: string, text: string, response: string) {
    reactions.set(`${name} ${text}`, () => void mcastWithRetry(name, Buffer.from(response)))
  },

  throwOn(name: string, text: string) {
    reactions.set(`${name} ${text}`, () => {
      throw new Error(`thrown on ${text}`)
    })
  },
}

const quorumOperations = {
  async openQuorum(name: string, options: HandleOptions = {}) {
    quorums.set(name, await Quorum.open(quorumHandlers(name), options))
  },

  track: (name: string, flags?: TrackFlag[]) => named(quorums, name).track(flags),
  untrack: (name: string) => named(quorums, name).untrack(),
  dispatchQuorum: (name: string, flag: DispatchFlag) => named(quorums, name).dispatch(flag),
  getQuorum: (name: string, property: 'quorate' | 'type' | 'open' | 'fd' | 'context') =>
    named(quorums, name)[property],

  setQuorumContext(name: string, context: bigint) {
    named(quorums, name).context = context
  },

  closeQuorum: (name: string) => named(quorums, name).close(),
}

const processOperations = {
  /**
   * Opens and closes `count` handles. Returns how many native callbacks existed before and after, and how
   * many descriptors are open at the end.
   */
  async openMany(count: number) {
    const before = nativeCallbackCount()
    for (let i = 0; i < count; i++) {
      const cpg = await Cpg.open()
      await cpg.close()
    }
    return { before, after: nativeCallbackCount(), descriptors: readdirSync('/proc/self/fd').length }
  },

  /** Blocks the event loop, so that neither events nor calls are handled. */
  occupy(ms: number) {
    const endMs = performance.now() + ms
    while (performance.now() < endMs) {
      // Busy-wait.
    }
  },

  /** Returns the sockets of this process, and which of them a child process inherits. */
  sockets() {
    const links = readdirSync('/proc/self/fd').map((fd) => readDescriptorLink(`/proc/self/fd/${fd}`))
    const child = spawnSync('sh', ['-c', 'for fd in /proc/self/fd/*; do readlink $fd; done'], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    })

    const sockets = links.filter((link) => link.startsWith('socket:'))
    return { own: sockets, inherited: sockets.filter((link) => child.stdout.includes(link)) }
  },

  /** Returns the flags of an open descriptor. In octal, 02000000 is close-on-exec. */
  descriptorFlags(fd: number) {
    const info = readFileSync(`/proc/self/fdinfo/${fd}`, 'utf8')
    const octalFlags = /flags:\s+(\d+)/.exec(info)?.[1] ?? ''
    return Number.parseInt(octalFlags, 8)
  },
}

/** Returns '' for the descriptor that was used to read the folder: it is listed, but already closed. */
function readDescriptorLink(path: string): string {
  try {
    return readlinkSync(path)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return ''
    throw error
  }
}

serve({ ...cpgOperations, ...quorumOperations, ...processOperations })
