// `quorate kv follow`: keeps files equal to keys, and tells their reader about changes.

import { spawn } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { ServiceError, StoreClient, type TrackedChanges } from '@quorate/client'
import type { Io } from '@quorate/server/command-line'
import { type Command, plain, UsageError } from '@quorate/server/command-line'
import { withClient } from '../connection.ts'
import { Mirror } from './mirror.ts'

export function followCommand(group: Command, io: Io): void {
  group
    .command('follow')
    .description('keep the files of a folder equal to the keys with a prefix, until Ctrl-C')
    .argument('<prefix>', 'ends with a slash. The rest of each key is the path of its file')
    .requiredOption('--to <dir>', 'the folder')
    .option('--exec <command>', 'run this with sh after all files of a transaction have changed')
    .action((prefix, { to, exec }, self) => {
      if (!prefix.endsWith('/')) throw new UsageError('PREFIX must end with a slash, as in nginx/.')
      return withClient(
        StoreClient,
        self,
        io,
        async (client) => {
          const mirror = new Mirror(to, prefix)
          let known = new Map<string, string>()
          for await (const values of followValues(client, prefix, io)) {
            const { changed, rejections } = mirror.update(values)
            for (const [path, reason] of rejections)
              if (known.get(path) !== reason) io.problem(plain(`'${prefix}${path}' gets no file: ${reason}`))
            known = rejections
            if (changed > 0) await io.out(`Updated ${changed} ${changed === 1 ? 'file' : 'files'}`)
            if (mirror.isUnsettled && (exec === undefined || (await runCommand(exec, io)))) mirror.settle()
          }
        },
        { role: 'reader', prefixes: { keys: [prefix] } },
      )
    })
}

/** Pause between attempts to reach the group at the start, in milliseconds. */
const retryMs = 1_000

/**
 * Yields the values of all keys by their paths, and again after each transaction. Transactions that arrive while the
 * caller is busy are joined, so it never falls behind. The map continues to change, so read it immediately.
 */
async function* followValues(
  client: StoreClient,
  prefix: string,
  io: Io,
): AsyncGenerator<ReadonlyMap<string, string | Uint8Array>> {
  const values = new Map<string, string | Uint8Array>()
  const news = new EventEmitter()
  let hasNews = true
  let failure: Error | null = null
  const take = ({ differences }: Pick<TrackedChanges, 'differences'>): void => {
    for (const { key, value: found } of differences)
      if (found === undefined) values.delete(key.slice(prefix.length))
      else values.set(key.slice(prefix.length), found.value)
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
    } else await once(news, 'news', { signal: io.signal })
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

/** Returns whether the command has succeeded. */
async function runCommand(command: string, io: Io): Promise<boolean> {
  // The command has no use for the access token.
  const { QUORATE_TOKEN: _, ...env } = process.env
  const child = spawn('sh', ['-c', command], {
    env,
    stdio: ['ignore', 'inherit', 'inherit'],
    signal: io.signal,
  })
  const [code, signal] = await once(child, 'exit')
  if (code !== 0)
    io.problem(
      `The command has failed (${signal ?? `exit code ${code}`}). It runs again after the next change`,
    )
  return code === 0
}
