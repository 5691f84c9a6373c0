// A child process that holds `CmapConnection`s and their trackings (subscriptions to changes), which the test
// refers to by name. Unlike a `Cmap`, these connections do not reconnect. The test's side is cmap-client.ts.

import { readdirSync } from 'node:fs'
import {
  CmapConnection,
  type CmapConnectionOptions,
  type CmapInput,
  type CmapTrackFlag,
  type CmapTracking,
  type CmapType,
} from '@quorate/cmap-config'
import { type DispatchFlag, libcmap, nativeCallbackCount } from '@quorate/corosync-ffi'
import { named, report, serve } from '../remote.ts'

/** The behaviour of a tracking's handler after it has reported its first change. */
type Reaction = 'delete' | 'throw' | 'close'

const handles = new Map<string, CmapConnection>()
const trackings = new Map<string, CmapTracking>()

const handle = (name: string): CmapConnection => named(handles, name)

function react(name: string, tracking: string, reaction: Reaction): void {
  if (reaction === 'delete') named(trackings, tracking).delete()
  if (reaction === 'close') void handle(name).close()
  if (reaction === 'throw') throw new Error(`thrown by ${tracking}`)
}

const cmapOperations = {
  async open(name: string, options: CmapConnectionOptions = {}) {
    const down = (error: Error): void => report({ type: 'down', name, message: error.message })
    handles.set(name, await CmapConnection.open({ down }, options))
  },

  // biome-ignore lint/suspicious/noExplicitAny: the test also sets values that do not fit the type.
  set: (name: string, key: string, type: CmapType, value: any) => handle(name).set(key, type, value),
  find: (name: string, key: string) => handle(name).get(key),
  get: (name: string, key: string, type: CmapType) => handle(name).get(key, type),
  delete: (name: string, key: string) => handle(name).delete(key),
  increment: (name: string, key: string) => handle(name).increment(key),
  decrement: (name: string, key: string) => handle(name).decrement(key),
  keys: (name: string, prefix?: string) => handle(name).keys(prefix),
  getOnThread: (name: string, key: string, type: CmapType) => handle(name).getOnThread(key, type),
  keysOnThread: (name: string, prefix?: string) => handle(name).keysOnThread(prefix),
  property: (name: string, property: 'open' | 'fd' | 'context') => handle(name)[property],

  setContext(name: string, context: bigint) {
    handle(name).context = context
  },

  /** Starts a tracking. Its handler reacts to the first change with `reaction`. */
  track(name: string, tracking: string, key: string, flags: CmapTrackFlag[], reaction?: Reaction) {
    let hasReacted = false
    const subscription = handle(name).track(key, flags, (change) => {
      report({ type: 'change', tracking, ...change })
      if (hasReacted || reaction === undefined) return

      hasReacted = true
      react(name, tracking, reaction)
    })
    trackings.set(tracking, subscription)
  },

  untrack: (tracking: string) => named(trackings, tracking).delete(),

  /** Sets the key to 1, 2, … without dispatching anything in between. */
  count(name: string, key: string, upTo: number) {
    for (let value = 1; value <= upTo; value++) handle(name).set(key, 'uint32', value)
  },

  /** Sets the key to each value without dispatching anything in between. */
  setAll(name: string, key: string, type: CmapType, values: CmapInput<CmapType>[]) {
    for (const value of values) handle(name).set(key, type, value)
  },

  /** Creates and deletes `times` trackings. Returns the number of native callbacks that are left. */
  trackMany(name: string, key: string, times: number) {
    for (let i = 0; i < times; i++) {
      const subscription = handle(name).track(key, ['MODIFY'], () => {})
      subscription.delete()
    }
    return nativeCallbackCount()
  },

  dispatch: (name: string, flag: DispatchFlag) => handle(name).dispatch(flag),
  close: (name: string) => handle(name).close(),
  descriptors: () => readdirSync('/proc/self/fd').length,
}

/** CMAP_MAP_ICMAP. */
const icmap = 0

/** Calls the library on a new connection, which cmap_initialize_map(3) opens. */
function withRawConnection<T>(work: (connection: bigint) => T): T {
  const handleOut = new BigUint64Array(1)
  libcmap.call('cmap_initialize_map', handleOut, icmap)
  const connection = handleOut[0] as bigint

  try {
    return work(connection)
  } finally {
    libcmap.call('cmap_finalize', connection)
  }
}

const cString = (text: string): Buffer => Buffer.from(`${text}\0`)

/** Library calls with arguments that `CmapConnection` never passes. */
const rawOperations = {
  trackAdd: (key: string, flagBits: number, callback: bigint | null) =>
    withRawConnection((connection) =>
      libcmap.call(
        'cmap_track_add',
        connection,
        cString(key),
        flagBits,
        callback,
        null,
        new BigUint64Array(1),
      ),
    ),
  trackDelete: (tracking: bigint) =>
    withRawConnection((connection) => libcmap.call('cmap_track_delete', connection, tracking)),
}

serve({ ...cmapOperations, ...rawOperations })
