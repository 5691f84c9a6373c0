// Defines `quorate kv follow`, which mirrors the keys with a prefix into the files of a folder (see
// mirror.ts). After each change it can run a hook, a shell command that tells an application to reload them.

import { EventEmitter, once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { StoreClient, type TrackedChanges } from '@quorate/client'
import { type Command, type Io, notDash, plain, UsageError } from '@quorate/server/internal/command-line'
import { durationUpTo } from '@quorate/server/internal/commands'
import { withClient } from '../connection.ts'
import { hasErrorCode } from '../errors.ts'
import { formatCount } from '../text.ts'
import { Hook } from './hook.ts'
import { Mirror } from './mirror.ts'

interface FollowOptions {
  readonly prefix: string
  readonly folder: string
  readonly hook: Hook | null
}

const defaultHookTimeoutMs = 120_000
const hookTimeoutDaysMax = 1
const connectRetryDelayMs = 1_000

/** How often to look for files that were edited or deleted behind our back. */
const repairIntervalMs = 5_000

export function addFollowCommand(parent: Command, io: Io): void {
  parent
    .command('follow')
    .description('keep the files of a folder equal to the keys with a prefix, until Ctrl-C')
    .argument('<prefix>', 'ends with a slash. The rest of each key is the path of its file')
    .requiredOption('--to <dir>', 'the folder', notDash)
    .option('--exec <command>', 'run this with sh after all files of a transaction have changed')
    .option(
      '--exec-timeout <duration>',
      'kill and repeat a command that takes longer; default: 2m',
      durationUpTo(hookTimeoutDaysMax),
    )
    .action((prefix, { to: folder, exec, execTimeout = defaultHookTimeoutMs }, self) => {
      if (!prefix.endsWith('/')) throw new UsageError('PREFIX must end with a slash, as in nginx/.')
      if (execTimeout === 0) throw new UsageError('--exec-timeout must be a positive duration (got 0).')

      const hook = exec === undefined ? null : new Hook(exec, execTimeout, io)
      const follow = (client: StoreClient) => mirrorKeys(client, { prefix, folder, hook }, io)
      return withClient(StoreClient, self, io, follow, { role: 'reader', prefixes: { keys: [prefix] } })
    })
}

async function mirrorKeys(
  client: StoreClient,
  { prefix, folder, hook }: FollowOptions,
  io: Io,
): Promise<void> {
  const mirror = new Mirror(folder, prefix)
  const tracker = await ValueTracker.start(client, prefix, io)
  let reportedRejections = new Map<string, string>()
  let nextRepairMs = 0

  for (;;) {
    // Even if no key changes, wake up to retry a failed hook or to repair the files.
    const repairDelayMs = Math.max(0, nextRepairMs - performance.now())
    await tracker.waitForChange(hook?.retryDelayMs ?? repairDelayMs)

    const changedPaths = tracker.takeChangedPaths()
    const isRepairDue = changedPaths.size === 0 || performance.now() >= nextRepairMs
    const { changed, rejections } = mirror.update(tracker.values, isRepairDue ? undefined : changedPaths)
    if (isRepairDue) nextRepairMs = performance.now() + repairIntervalMs

    for (const [path, reason] of rejections) {
      const isNew = reportedRejections.get(path) !== reason
      if (isNew) io.problem(plain(`'${prefix}${path}' gets no file: ${reason}`))
    }
    reportedRejections = rejections
    if (changed > 0) await io.out(`Updated ${formatCount(changed, 'file')}`)

    // The mirror stays unsettled until the hook succeeds, even across restarts.
    if (mirror.isUnsettled) {
      const hasSucceeded = hook === null || (await hook.run())
      if (hasSucceeded) mirror.settle()
    }
  }
}

/**
 * An in-memory copy of the keys with a prefix. Transactions that arrive while the caller is busy are merged,
 * so that a slow caller never builds up a backlog.
 */
class ValueTracker {
  /** Values by the path of their file, which is the key without the prefix. */
  readonly values = new Map<string, string | Uint8Array>()

  readonly #prefix: string
  readonly #signal: AbortSignal
  readonly #events = new EventEmitter()
  #changedPaths = new Set<string>()
  #failure: Error | null = null

  private constructor(prefix: string, signal: AbortSignal) {
    this.#prefix = prefix
    this.#signal = signal
  }

  /** Loads the current values, which count as the first change. */
  static async start(client: StoreClient, prefix: string, io: Io): Promise<ValueTracker> {
    const tracker = new ValueTracker(prefix, io.signal)
    const onChanges = ({ differences }: TrackedChanges): void => tracker.#apply(differences)
    const onFailure = (error: Error): void => tracker.#fail(error)

    const { entries } = await retryUntilAvailable(() => client.track({ prefix }, onChanges, onFailure), io)
    tracker.#apply(entries.map((entry) => ({ key: entry.key, value: entry })))
    return tracker
  }

  /** Resolves once there are changed paths, or after `timeoutMs` at the latest. */
  async waitForChange(timeoutMs: number): Promise<void> {
    if (this.#changedPaths.size === 0 && this.#failure === null) {
      const timer = setTimeout(() => this.#events.emit('wake'), timeoutMs)
      await once(this.#events, 'wake', { signal: this.#signal }).finally(() => clearTimeout(timer))
    }
    if (this.#failure !== null) throw this.#failure
  }

  /** Returns the paths that were set or deleted since the previous call. */
  takeChangedPaths(): ReadonlySet<string> {
    const paths = this.#changedPaths
    this.#changedPaths = new Set()
    return paths
  }

  #apply(differences: TrackedChanges['differences']): void {
    for (const { key, value: entry } of differences) {
      const path = key.slice(this.#prefix.length)
      this.#changedPaths.add(path)

      if (entry === undefined) {
        this.values.delete(path)
      } else {
        this.values.set(path, entry.value)
      }
    }

    this.#events.emit('wake')
  }

  #fail(error: Error): void {
    this.#failure = error
    this.#events.emit('wake')
  }
}

/**
 * Retries indefinitely, because a host may boot during an outage. Its applications then start with the
 * existing files.
 */
async function retryUntilAvailable<Result>(request: () => Promise<Result>, io: Io): Promise<Result> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await request()
    } catch (error) {
      if (!hasErrorCode(error, 'unavailable') || io.signal.aborted) throw error
      if (attempt === 1) io.problem(`${error.message}. The files stay as they are until the group responds`)
    }

    await sleep(connectRetryDelayMs, undefined, { signal: io.signal })
  }
}
