// `quorate lock`: uses the lock service from the shell.

import { once } from 'node:events'
import { LockClient, permits, shared, type Want } from '@quorate/client'
import type { Io } from '@quorate/server/internal/command-line'
import { type Command, UsageError, wholeNumber } from '@quorate/server/internal/command-line'
import { readNodeOptions } from '@quorate/server/internal/command-line/nodes'
import { duration, durationUpTo } from '@quorate/server/internal/commands'
import { addConnectionOptions, withClient } from '../connection.ts'
import { detailsOf, leaderText, lineOf } from './output.ts'
import { runCommand } from './run.ts'
import { type AcquireOptions, waitForLock } from './wait-for-lock.ts'

const runNotes = `
COMMAND receives the fencing token of its lock in $QUORATE_LOCK_TOKEN and the name of the lock in
$QUORATE_LOCK_NAME. quorate passes signals on to COMMAND. When the lock is lost or about to expire,
COMMAND and everything that it has started receive SIGTERM, and SIGKILL after the time of --grace.
If quorate itself hangs, they receive SIGKILL before others get the lock. If quorate is killed, they
receive SIGKILL immediately.

If a signal kills COMMAND, programs that COMMAND has started may still be running. quorate holds the lock
until they have exited, and sends them SIGKILL after the time of --grace. At a terminal, quorate instead
releases the lock as soon as COMMAND has exited, and lets these programs continue.

A lock is not reentrant. If COMMAND or a job runs "quorate lock run" for a lock that it already holds,
that fails instead of waiting for ever.

Under nohup, quorate and COMMAND continue when the terminal closes.

If no node responds after a signal such as Ctrl-C, quorate exits after 2 s, or immediately after another
Ctrl-C. Others then get the lock after the time of --ttl.

When any host dies, nobody can renew a lock until Corosync has excluded that host. The default of --ttl
follows Corosync's timeouts, and survives this: it is 27 s for three nodes with Corosync's defaults.

Exit codes: the code of COMMAND (128 + N if signal N killed it), or
  123  the lock was lost
  124  the lock was not free in time
  125  no node responded, or the service rejected the request
  126  COMMAND cannot be executed
  127  COMMAND was not found`

export function lockCommands(cli: Command, io: Io): void {
  const group = cli.command('lock').description('use locks, and see who holds them')
  const command = (name: string, description: string) =>
    group.command(name).description(description).option('--json', 'print one JSON object per line')
  const timeout = [
    '--timeout <duration>',
    'give up after waiting this long; 0 does not wait; default: no limit',
    durationUpTo(365),
  ] as const

  group
    .command('run')
    .description('run COMMAND while holding a lock')
    .usage('[options] <lock> -- <command...>')
    .argument('<lock>', 'name of the lock')
    .argument('<command...>', 'command with its arguments, after --')
    .option('--shared', 'share the lock with others that use --shared')
    .option(
      '--permits <n>',
      'hold N of the M permits of a semaphore',
      wholeNumber({ min: 1, max: 999_999_999 }),
    )
    .option('--of <m>', 'number of permits of the semaphore', wholeNumber({ min: 1, max: 999_999_999 }))
    .option(...timeout)
    .option(
      '--ttl <duration>',
      'time until others get the lock if the service cannot be reached; default: enough to survive a dead host',
      duration,
    )
    .option(
      '--grace <duration>',
      'time for COMMAND to clean up when its lock is lost; default: 5s, at most ttl / 3',
      duration,
    )
    .option('--pass-token', 'let COMMAND inherit the access token in $QUORATE_TOKEN')
    .addHelpText('after', runNotes)
    .action(async (name, words, options, self) => {
      const { ttl: ttlMs, grace: graceMs } = options
      if (ttlMs !== undefined && graceMs !== undefined && graceMs >= ttlMs) {
        throw new UsageError(
          `--grace must be shorter than --ttl (got ${graceMs / 1_000} s and ${ttlMs / 1_000} s).`,
        )
      }
      const acquire = { name, want: wantOf(name, options), waitMs: options.timeout, ttlMs, graceMs }
      await runCommand(
        words,
        { ...acquire, passesToken: options.passToken === true },
        readNodeOptions(self),
        io,
      )
    })

  command('ls', 'list the locks in use')
    .argument('[prefix]', 'only locks whose name starts with this', '')
    .action((prefix, { json }, self) =>
      withClient(LockClient, self, io, async (client) => {
        for await (const lock of client.list(prefix)) await io.out(json ? JSON.stringify(lock) : lineOf(lock))
      }),
    )

  command('show', 'print the holders, waiters and values of a lock')
    .argument('<lock>', 'name of the lock')
    .action((name, { json }, self) =>
      withClient(LockClient, self, io, async (client) => {
        const lock = await client.get(name)
        await io.out(json ? JSON.stringify(lock) : detailsOf(lock))
      }),
    )

  command('watch', 'list the locks in use, and then print each change until Ctrl-C')
    .argument('[prefix]', 'only locks whose name starts with this', '')
    .action((prefix, { json }, self) =>
      withClient(
        LockClient,
        self,
        io,
        async (client) => {
          for await (const lock of client.watch(prefix, { signal: io.signal })) {
            await io.out(json ? JSON.stringify(lock) : lineOf(lock))
          }
        },
        { role: 'reader', prefixes: { locks: [prefix] } },
      ),
    )

  command('release', 'take a lock away from its holders')
    .argument('<lock>', 'name of the lock')
    .requiredOption('--force', 'required, because the holders may still be working')
    .action((name, { json }, self) =>
      withClient(LockClient, self, io, async (client) => {
        const requests = await client.forceRelease(name)
        const text = `${name}: taken from ${requests} ${requests === 1 ? 'holder' : 'holders'}`
        await io.out(json ? JSON.stringify({ lock: name, requests }) : text)
      }),
    )

  command(
    'elect',
    'stand for election and lead until Ctrl-C; without VALUE, print the leader and each change',
  )
    .argument('<election>', 'name of the election, and of its lock')
    .argument('[value]', 'text that others see, such as an address')
    .option(...timeout)
    .option(
      '--ttl <duration>',
      'time until others may lead if the service cannot be reached; default: enough to survive a dead host',
      duration,
    )
    .action((name, value, { json = false, timeout: waitMs, ttl }, self) =>
      withClient(
        LockClient,
        self,
        io,
        async (client) => {
          if (value !== undefined) {
            return campaign(client, { name, value, want: name, waitMs, ttlMs: ttl }, json, io)
          }
          if (waitMs !== undefined || ttl !== undefined) {
            throw new UsageError('elect takes --timeout and --ttl only with a VALUE.')
          }
          for await (const leader of client.observe(name, { signal: io.signal })) {
            await io.out(json ? JSON.stringify(leader) : leaderText(leader))
          }
        },
        { role: value === undefined ? 'reader' : 'client', prefixes: { locks: [name] } },
      ),
    )

  for (const each of group.commands) addConnectionOptions(each)
}

/**
 * Stands for election, and leads until the lock is lost. Ctrl-C ends the client, and with it the leadership.
 */
async function campaign(client: LockClient, candidacy: AcquireOptions, json: boolean, io: Io): Promise<void> {
  const { name, value } = candidacy
  const { token, signal } = (await waitForLock(client, candidacy, io)).lock
  await io.out(json ? JSON.stringify({ election: name, token, value }) : `elected (token ${token})`)
  if (!signal.aborted) await once(signal, 'abort')
  signal.throwIfAborted()
}

/** @throws {UsageError} the options do not fit together */
function wantOf(
  name: string,
  { permits: count, of, shared: isShared }: { permits?: number; of?: number; shared?: true },
): Want {
  if (count === undefined && of === undefined) return isShared ? shared(name) : name
  if (count === undefined || of === undefined || isShared) {
    throw new UsageError('--permits N and --of M must be used together, and without --shared.')
  }
  if (count > of) throw new UsageError(`--permits must be at most --of (got ${count} and ${of}).`)
  return permits(name, count, of)
}
