// Locks, their sessions, and elections.

import type { Lock } from '@quorate/client'
import { repeatConcurrently } from '../../support/callers.ts'
import {
  action,
  cell,
  cells,
  checkCount,
  cli,
  type Feature,
  type Fixture,
  http,
  httpAndClient,
  operation,
  type Setting,
} from '../feature.ts'
import { countPages } from '../interfaces/api.ts'
import { readAndClose } from '../interfaces/streams.ts'
import { sampleName, sampleValue, times } from '../sample-data.ts'
import type { Site } from '../sites.ts'
import { changingCell, openingCell, type Watched, type Watcher } from '../watch-cells.ts'
import { freeName, lockAndUnlock } from './etcd.ts'

/** Longer than the benchmark, so that its sessions need no renewals. */
export const sessionTtlMs = 7_200_000

const locksPerRequest = 10
const heldPoolSize = 50

const toWants = (names: readonly string[]) => names.map((lock) => ({ mode: 'exclusive', lock }))

interface Held {
  readonly session: string

  /** The id of the request that holds `lock`. */
  readonly id: string

  readonly lock: string
  readonly token: number
}

/** Opens a session that holds the locks, and returns the first lock of each of its requests. */
export async function holdLocks({ client }: Site, names: readonly string[]): Promise<Held[]> {
  const { session } = await client.call('commands/locks/openSession', { ttlMs: sessionTtlMs })
  const held: Held[] = []

  await repeatConcurrently(Math.ceil(names.length / locksPerRequest), 4, async (request) => {
    const wants = toWants(names.slice(request * locksPerRequest, (request + 1) * locksPerRequest))
    const id = `${request}`
    const { tokens } = await client.call('commands/locks/acquire', { session, id, wants })

    const lock = wants[0]?.lock as string
    held[request] = { session, id, lock, token: tokens[lock] }
  })
  return held
}

async function holdUntilFinished(
  { site, prefix, defer }: Setting,
  count: number,
): Promise<[Held, ...Held[]]> {
  const held = await holdLocks(
    site,
    times(count, (index) => prefix + sampleName(index)),
  )
  defer(() => site.client.call('commands/locks/closeSession', { session: held[0]?.session }))
  return held as [Held, ...Held[]]
}

const heldLock: Fixture<Held & { value: string }> = async (setting) => {
  const held = await holdUntilFinished(setting, heldPoolSize * locksPerRequest)
  return (index) => ({ ...(held[index % heldPoolSize] as Held), value: sampleValue(index) })
}

/** A session with `work` locks. */
const heldRange: Fixture<{ session: string; prefix: string; count: number }> = async (setting) => {
  const [{ session }] = await holdUntilFinished(setting, setting.work)
  return () => ({ session, prefix: setting.prefix, count: setting.work })
}

/** A request for `work` free locks. */
const freeLocks: Fixture<{ session: string; id: string; names: string[] }> = async (setting) => {
  const [{ session }] = await holdUntilFinished(setting, 1)
  return (index) => ({
    session,
    id: `free${index}`,
    names: times(setting.work, (offset) => `${setting.prefix}${index}/${sampleName(offset)}`),
  })
}

const acquireAndRelease = cells(
  freeLocks,
  action('client', ['commands/locks/acquire', 'commands/locks/release'], async ({ names }, { locks }) => {
    const lock = await locks.acquire(names)
    await lock.release()
  }),
  action(
    'http',
    ['commands/locks/acquire', 'commands/locks/release'],
    async ({ session, id, names }, site) => {
      await site.http.call('commands/locks/acquire', { session, id, wants: toWants(names) })
      await site.http.call('commands/locks/release', { session, id })
    },
  ),
)

/** A function that releases a lock for which `work` others wait, and joins their queue again. */
const handOver: Fixture<() => Promise<void>> = async ({ site, prefix, work, defer }) => {
  const session = await site.locks.openSession({ ttlMs: sessionTtlMs })
  const granted: Lock[] = []
  let onGranted = (): void => {}
  let owners = 0

  const enqueue = async (): Promise<void> => {
    granted.push(await session.acquire(prefix, { owner: `${owners++}` }))
    onGranted()
  }
  await enqueue()

  // Closing the session fails the requests that still wait.
  const waiting = times(work, enqueue).map((request) => request.catch(() => {}))
  defer(() => Promise.all([session.close(), ...waiting]))

  return () => async () => {
    const nextGrant = new Promise<void>((resolve) => {
      onGranted = resolve
    })
    await (granted.shift() as Lock).release()
    waiting.push(enqueue().catch(() => {}))
    await nextGrant
  }
}

/** A session with `work` locks, which exists for one call only. */
const disposableSession: Fixture<Held> =
  async ({ site, prefix, work }) =>
  async (index) => {
    const [held] = await holdLocks(
      site,
      times(work, (offset) => `${prefix}${index}/${sampleName(offset)}`),
    )
    return held as Held
  }

const disposableLock: Fixture<string> = async (setting) => {
  const [{ session }] = await holdUntilFinished(setting, 1)
  return async (index) => {
    const lock = `${setting.prefix}${index}`
    await setting.site.client.call('commands/locks/acquire', {
      session,
      id: `taken${index}`,
      wants: toWants([lock]),
    })
    return lock
  }
}

const newName: Fixture<string> =
  async ({ prefix }) =>
  (index) =>
    prefix + sampleName(index)

function watchedLocks(count: (setting: Setting) => number): (setting: Setting) => Promise<Watched> {
  return async (setting) => {
    const [{ session, id, lock }] = await holdUntilFinished(setting, count(setting))
    const change = (index: number) =>
      setting.site.client.call('commands/locks/setValue', {
        session,
        id,
        lock,
        name: 'step',
        value: `${index}`,
      })
    return { initialItems: count(setting), change }
  }
}

const lockWatchers: readonly Watcher[] = [
  { via: 'client', covers: ['watches/locks/locks'], open: ({ site, prefix }) => site.locks.watch(prefix) },
  {
    via: 'http',
    covers: ['watches/locks/locks'],
    open: ({ site, prefix }) => site.http.watch('watches/locks/locks', { prefix }),
  },
]

const cliWatcher: Watcher = {
  via: 'cli',
  covers: ['lock watch'],
  open: ({ site, prefix }) => site.cli.watch(['lock', 'watch', '--json', prefix]),
}

const nameWatchers: readonly Watcher[] = (['client', 'http'] as const).map((via) => ({
  via,
  covers: ['watches/locks/changes'],
  open: ({ site, prefix }) => site[via].watch('watches/locks/changes', { prefix }),
}))

export const lockFeatures: readonly Feature[] = [
  {
    name: 'locks.acquire',
    grpc: cell(freeName, lockAndUnlock),
    cells: [
      ...acquireAndRelease,
      ...cells(
        newName,
        cli('lock run', (lock) => [lock, '--', 'true']),
      ),
    ],
  },
  { name: 'locks.acquire-several', work: 6, cells: acquireAndRelease },
  {
    name: 'locks.hand-over',
    work: 20,
    callers: 1,
    cells: cells(
      handOver,
      action('client', 'commands/locks/acquire', (run) => run()),
    ),
  },
  {
    name: 'locks.elect',
    cells: cells(
      newName,
      action('cli', 'lock elect', (name, site) =>
        readAndClose(site.cli.watch(['lock', 'elect', name, 'me']), 1),
      ),
    ),
  },
  {
    name: 'locks.open-session',
    cells: cells(
      newName,
      action('client', 'commands/locks/openSession', async (_, { locks }) =>
        (await locks.openSession()).close(),
      ),
      action('http', 'commands/locks/openSession', async (_, site) => {
        const { session } = await site.http.call('commands/locks/openSession', {})
        await site.http.call('commands/locks/closeSession', { session })
      }),
    ),
  },
  ...['closeSession', 'endSession'].map(
    (command): Feature => ({
      name: `locks.${command.replace('Session', '-session')}`,
      work: 10,
      cells: cells(
        disposableSession,
        operation(`commands/locks/${command}`, ({ session }) => ({ session })),
      ),
    }),
  ),
  {
    name: 'locks.keep-alive',
    cells: cells(
      heldLock,
      operation('commands/locks/keepAlive', ({ session }) => ({ session })),
    ),
  },
  {
    name: 'locks.proclaim',
    cells: cells(
      heldLock,
      operation('commands/locks/proclaim', ({ session, id, value }) => ({ session, id, value })),
    ),
  },
  {
    name: 'locks.set-value',
    cells: cells(
      heldLock,
      operation('commands/locks/setValue', ({ session, id, lock, value }) => ({
        session,
        id,
        lock,
        name: 'a',
        value,
      })),
    ),
  },
  {
    name: 'locks.force-release',
    callsMax: 500,
    cells: cells(
      disposableLock,
      operation('commands/locks/forceRelease', (lock) => ({ lock })),
      cli('lock release', (lock) => ['--force', lock]),
    ),
  },
  {
    name: 'locks.pause',
    callers: 1,
    cells: cells(
      newName,
      httpAndClient(['commands/locks/pause', 'queries/locks/isPaused'], async (_, api) => {
        await api.call('commands/locks/pause', { paused: true })
        await api.call('commands/locks/pause', { paused: false })
        await api.call('queries/locks/isPaused')
      }),
    ),
  },
  {
    name: 'locks.get',
    cells: cells(
      heldLock,
      action('client', 'queries/locks/get', ({ lock }, { locks }) => locks.get(lock)),
      http('queries/locks/get', ({ lock }) => ({ lock })),
      cli('lock show', ({ lock }) => [lock]),
    ),
  },
  {
    name: 'locks.validate',
    cells: cells(
      heldLock,
      operation('queries/locks/validate', ({ lock, token }) => ({ lock, token })),
    ),
  },
  {
    name: 'locks.request',
    cells: cells(
      heldLock,
      operation('queries/locks/request', ({ session, id }) => ({ session, id })),
    ),
  },
  {
    name: 'locks.list',
    work: 100,
    cells: cells(
      heldRange,
      httpAndClient('queries/locks/list', async ({ prefix, count }, api) =>
        checkCount(await countPages(api, 'queries/locks/list', { prefix }), count),
      ),
      cli('lock ls', ({ prefix }) => [prefix]),
    ),
  },
  {
    name: 'locks.session',
    work: 100,
    cells: cells(
      heldRange,
      operation('queries/locks/session', ({ session }) => ({ session })),
    ),
  },
  ...['sessions', 'audit'].map(
    (query): Feature => ({
      name: `locks.${query}`,
      work: 10,
      cells: cells(
        async ({ site, work }) => {
          // Each command adds a record to the audit list.
          await Promise.all(times(work, () => site.client.call('commands/locks/pause', { paused: false })))
          return () => work
        },
        operation(`queries/locks/${query}`, (limit) => ({ limit })),
      ),
    }),
  ),
  {
    name: 'locks.watch-open',
    work: 100,
    cells: [...lockWatchers, cliWatcher].map((watcher) =>
      openingCell(
        watchedLocks(({ work }) => work),
        watcher,
      ),
    ),
  },
  {
    name: 'locks.watch-change',
    work: 10,
    callers: 1,
    cells: lockWatchers.map((watcher) =>
      changingCell(
        watchedLocks(() => 1),
        watcher,
      ),
    ),
  },
  {
    name: 'locks.watch-names',
    work: 10,
    callers: 1,
    cells: nameWatchers.map((watcher) =>
      changingCell(
        watchedLocks(() => 1),
        watcher,
      ),
    ),
  },
  {
    name: 'locks.watch-losses',
    cells: cells(
      heldLock,
      httpAndClient('watches/locks/losses', ({ session }, api) =>
        readAndClose(api.watch('watches/locks/losses', { session }), 1),
      ),
    ),
  },
]
