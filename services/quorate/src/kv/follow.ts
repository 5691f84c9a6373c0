// `quorate kv follow`: keeps files equal to keys, and tells their reader about changes.

import { spawn } from 'node:child_process'
import { addAbortListener, EventEmitter, once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { ServiceError, StoreClient, type TrackedChanges } from '@quorate/client'
import type { Io } from '@quorate/server/internal/command-line'
import { type Command, plain, UsageError } from '@quorate/server/internal/command-line'
import { announceWait, durationUpTo } from '@quorate/server/internal/commands'
import { withClient } from '../connection.ts'
import { Mirror } from './mirror.ts'

export function followCommand(group: Command, io: Io): void {
  group
    .command('follow')
    .description('keep the files of a folder equal to the keys with a prefix, until Ctrl-C')
    .argument('<prefix>', 'ends with a slash. The rest of each key is the path of its file')
    .requiredOption('--to <dir>', 'the folder')
    .option('--exec <command>', 'run this with sh after all files of a transaction have changed')
    .option(
      '--exec-timeout <duration>',
      'kill and repeat a command that takes longer; default: 2m',
      durationUpTo(1),
    )
    .action((prefix, { to, exec, execTimeout = 120_000 }, self) => {
      if (!prefix.endsWith('/')) throw new UsageError('PREFIX must end with a slash, as in nginx/.')
      if (execTimeout === 0) throw new UsageError('--exec-timeout must be a positive duration (got 0).')
      const hook = exec === undefined ? null : new Hook(exec, execTimeout, io)
      return withClient(
        StoreClient,
        self,
        io,
        async (client) => {
          const mirror = new Mirror(to, prefix)
          let known = new Map<string, string>()
          for await (const values of followValues(client, prefix, hook, io)) {
            const { changed, rejections } = mirror.update(values)
            for (const [path, reason] of rejections) {
              if (known.get(path) !== reason) io.problem(plain(`'${prefix}${path}' gets no file: ${reason}`))
            }
            known = rejections
            if (changed > 0) await io.out(`Updated ${changed} ${changed === 1 ? 'file' : 'files'}`)
            if (mirror.isUnsettled && (hook === null || (await hook.run()))) mirror.settle()
          }
        },
        { role: 'reader', prefixes: { keys: [prefix] } },
      )
    })
}

/**
 * Pause between attempts to reach the group at the start, and after a command's first failure, in
 * milliseconds.
 */
const retryMs = 1_000
/** The pause doubles with each further failure of the command, up to this. */
const retryMsMax = 60_000
/** Pause between two searches for edited and deleted files, in milliseconds. */
const repairMs = 5_000

/**
 * Yields the values of all keys by their paths, and again after each transaction. Transactions that arrive
 * while the caller is busy are joined, so it never falls behind. The map continues to change, so read it
 * immediately. Also yields them when a failed command is due again, or else after `repairMs`.
 */
async function* followValues(
  client: StoreClient,
  prefix: string,
  hook: Hook | null,
  io: Io,
): AsyncGenerator<ReadonlyMap<string, string | Uint8Array>> {
  const values = new Map<string, string | Uint8Array>()
  const news = new EventEmitter()
  let hasNews = true
  let failure: Error | null = null
  const take = ({ differences }: Pick<TrackedChanges, 'differences'>): void => {
    for (const { key, value: found } of differences) {
      if (found === undefined) values.delete(key.slice(prefix.length))
      else values.set(key.slice(prefix.length), found.value)
    }
    hasNews = true
    news.emit('news')
  }
  const fail = (error: Error): void => {
    failure = error
    news.emit('news')
  }
  const { entries } = await untilAvailable(() => client.track({ prefix }, take, fail), io)
  take({ differences: entries.map((value) => ({ key: value.key, value })) })
  for (;;) {
    if (failure !== null) throw failure
    if (hasNews) {
      hasNews = false
      yield values
    } else {
      const timer = setTimeout(take, hook?.retryMs ?? repairMs, { differences: [] })
      await once(news, 'news', { signal: io.signal }).finally(() => clearTimeout(timer))
    }
  }
}

/** A host may boot while the group is away. Its applications then start with the files that it has. */
async function untilAvailable<Result>(ask: () => Promise<Result>, io: Io): Promise<Result> {
  for (let isFirst = true; ; isFirst = false) {
    try {
      return await ask()
    } catch (error) {
      if (!(error instanceof ServiceError && error.code === 'unavailable') || io.signal.aborted) throw error
      if (isFirst) io.problem(`${error.message}. The files stay as they are until the group responds`)
    }
    await sleep(retryMs, undefined, { signal: io.signal })
  }
}

/** The command of `--exec`. */
class Hook {
  /** Time until a failed command runs again, in milliseconds; `null` unless the last run has failed. */
  retryMs: number | null = null
  readonly #command: string
  readonly #timeoutMs: number
  readonly #io: Io

  constructor(command: string, timeoutMs: number, io: Io) {
    this.#command = command
    this.#timeoutMs = timeoutMs
    this.#io = io
  }

  /** Returns whether the command has succeeded. */
  async run(): Promise<boolean> {
    const failure = await this.#attempt()
    this.retryMs = failure === null ? null : Math.min(2 * (this.retryMs ?? retryMs / 2), retryMsMax)
    if (this.retryMs !== null) {
      this.#io.problem(`The command has failed (${failure}). It runs again in ${this.retryMs / 1000} s`)
    }
    return failure === null
  }

  /** Returns how the command has failed; `null` if it has succeeded. */
  async #attempt(): Promise<string | null> {
    const { signal } = this.#io
    signal.throwIfAborted()
    // The command has no use for the access token.
    const { QUORATE_TOKEN: _token, ...env } = process.env
    // With its own process group, its children can be killed, too.
    const child = spawn('sh', ['-c', this.#command], {
      env,
      stdio: ['ignore', 'inherit', 'inherit'],
      detached: true,
    })
    const kill = (name: NodeJS.Signals): boolean => {
      try {
        return process.kill(-(child.pid as number), name)
      } catch (error) {
        this.#io.problem(`The command (pid ${child.pid}) cannot be stopped: ${(error as Error).message}`)
        return false
      }
    }
    let isLate = false
    const timer = setTimeout(() => {
      isLate = kill('SIGKILL')
    }, this.#timeoutMs)
    using _stop = addAbortListener(signal, () => kill('SIGTERM'))
    using _wait = announceWait(this.#io, () => 'the command. No file changes until it ends')
    const [code, by] = await once(child, 'exit', { signal }).finally(() => clearTimeout(timer))
    if (code === 0) return null
    return isLate
      ? `killed after ${this.#timeoutMs / 1000} s: see --exec-timeout`
      : (by ?? `exit code ${code}`)
  }
}
