// The subcommands of `quorate lock`, which make locks, semaphores and elections available to shell scripts.

import { once } from 'node:events'
import { LockClient, permits, shared, type Want } from '@quorate/client'
import { formatDuration } from '@quorate/client/base'
import {
  type Command,
  type Io,
  notDash,
  UsageError,
  wholeNumber,
} from '@quorate/server/internal/command-line'
import { readNodeOptions } from '@quorate/server/internal/command-line/nodes'
import { duration, durationUpTo } from '@quorate/server/internal/commands'
import { addConnectionOptions, withClient } from '../connection.ts'
import { formatCount, jsonHelp, type OutputOptions } from '../text.ts'
import { formatLeader, formatLockDetails, formatLockSummary } from './output.ts'
import { runWithLock } from './run.ts'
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

const timeoutHelp = 'give up after waiting this long; 0 does not wait; default: no limit'
const timeoutDaysMax = 365
const parsePermitCount = wholeNumber({ min: 1, max: 999_999_999 })

export function addLockCommands(cli: Command, io: Io): void {
  const parent = cli.command('lock').description('use locks, and see who holds them')

  addRunCommand(parent, io)
  addListCommand(parent, io)
  addShowCommand(parent, io)
  addWatchCommand(parent, io)
  addReleaseCommand(parent, io)
  addElectCommand(parent, io)

  for (const command of parent.commands) addConnectionOptions(command)
}

function addRunCommand(parent: Command, io: Io): void {
  parent
    .command('run')
    .description('run COMMAND while holding a lock')
    .usage('[options] <lock> -- <command...>')
    .argument('<lock>', 'name of the lock')
    .argument('<command...>', 'command with its arguments, after --')
    .option('--shared', 'share the lock with others that use --shared')
    .option('--permits <n>', 'hold N of the M permits of a semaphore', parsePermitCount)
    .option('--of <m>', 'number of permits of the semaphore', parsePermitCount)
    .option('--timeout <duration>', timeoutHelp, durationUpTo(timeoutDaysMax))
    .option(
      '--ttl <duration>',
      'time until others get the lock if the service cannot be reached; default: enough to survive a dead host',
      duration,
    )
    .option(
      '--grace <duration>',
      'time for COMMAND to clean up when its lock is lost; default: 5s, less if ttl is below 22s',
      duration,
    )
    .option('--pass-token', 'let COMMAND inherit the access token in $QUORATE_TOKEN')
    .addHelpText('after', runNotes)
    .action(async (name, commandWords, options, self) => {
      const { timeout: waitMs, ttl: ttlMs, grace: graceMs, passToken = false } = options
      if (ttlMs !== undefined && graceMs !== undefined && graceMs >= ttlMs) {
        throw new UsageError(
          `--grace must be shorter than --ttl (got ${formatDuration(graceMs)} and ${formatDuration(ttlMs)}).`,
        )
      }

      const want = parseLockMode(name, options)
      const runOptions = { name, want, waitMs, ttlMs, graceMs, passToken }
      await runWithLock(commandWords, runOptions, readNodeOptions(self), io)
    })
}

/**
 * Returns the request for an exclusive lock, a shared lock or some permits of a semaphore.
 *
 * @throws {UsageError} if the options contradict each other
 */
function parseLockMode(name: string, options: { permits?: number; of?: number; shared?: true }): Want {
  const { permits: count, of: capacity } = options
  if (count === undefined && capacity === undefined) return options.shared ? shared(name) : name

  if (count === undefined || capacity === undefined || options.shared) {
    throw new UsageError('--permits N and --of M must be used together, and without --shared.')
  }
  if (count > capacity) {
    throw new UsageError(`--permits must be at most --of (got ${count} and ${capacity}).`)
  }
  return permits(name, count, capacity)
}

function addListCommand(parent: Command, io: Io): void {
  parent
    .command('ls')
    .description('list the locks in use')
    .option('--json', jsonHelp)
    .argument('[prefix]', 'only locks whose name starts with this', '')
    .action((prefix, { json }, self) =>
      withClient(LockClient, self, io, async (client) => {
        for await (const lock of client.list(prefix)) {
          await io.out(json ? JSON.stringify(lock) : formatLockSummary(lock))
        }
      }),
    )
}

function addShowCommand(parent: Command, io: Io): void {
  parent
    .command('show')
    .description('print the holders, waiters and values of a lock')
    .option('--json', jsonHelp)
    .argument('<lock>', 'name of the lock')
    .action((name, { json }, self) =>
      withClient(LockClient, self, io, async (client) => {
        const lock = await client.get(name)
        await io.out(json ? JSON.stringify(lock) : formatLockDetails(lock))
      }),
    )
}

function addWatchCommand(parent: Command, io: Io): void {
  parent
    .command('watch')
    .description('list the locks in use, and then print each change until Ctrl-C')
    .option('--json', jsonHelp)
    .argument('[prefix]', 'only locks whose name starts with this', '')
    .action((prefix, { json }, self) => {
      async function printChanges(client: LockClient): Promise<void> {
        for await (const lock of client.watch(prefix, { signal: io.signal })) {
          await io.out(json ? JSON.stringify(lock) : formatLockSummary(lock))
        }
      }

      return withClient(LockClient, self, io, printChanges, { role: 'reader', prefixes: { locks: [prefix] } })
    })
}

function addReleaseCommand(parent: Command, io: Io): void {
  parent
    .command('release')
    .description('take a lock away from its holders')
    .option('--json', jsonHelp)
    .argument('<lock>', 'name of the lock')
    .requiredOption('--force', 'required, because the holders may still be working')
    .option('--if-token <n>', 'only if its latest holder has this fencing token', wholeNumber({ min: 1 }))
    .action((name, { json, ifToken }, self) =>
      withClient(LockClient, self, io, async (client) => {
        const requests = await client.forceRelease(name, { token: ifToken })

        const message = `${name}: taken from ${formatCount(requests, 'holder')}`
        await io.out(json ? JSON.stringify({ lock: name, requests }) : message)
      }),
    )
}

function addElectCommand(parent: Command, io: Io): void {
  parent
    .command('elect')
    .description('stand for election and lead until Ctrl-C; without VALUE, print the leader and each change')
    .option('--json', jsonHelp)
    .argument('<election>', 'name of the election, and of its lock')
    .argument('[value]', 'text that others see, such as an address', notDash)
    .option('--timeout <duration>', timeoutHelp, durationUpTo(timeoutDaysMax))
    .option(
      '--ttl <duration>',
      'time until others may lead if the service cannot be reached; default: enough to survive a dead host',
      duration,
    )
    .action((name, value, { json, timeout: waitMs, ttl: ttlMs }, self) => {
      async function elect(client: LockClient): Promise<void> {
        if (value !== undefined) {
          return campaign(client, { name, value, want: name, waitMs, ttlMs }, { json }, io)
        }

        if (waitMs !== undefined || ttlMs !== undefined) {
          throw new UsageError('elect takes --timeout and --ttl only with a VALUE.')
        }
        return printLeaders(client, name, { json }, io)
      }

      const role = value === undefined ? 'reader' : 'client'
      return withClient(LockClient, self, io, elect, { role, prefixes: { locks: [name] } })
    })
}

/** Stands for election, and leads until the lock is lost. Ctrl-C closes the client, which resigns. */
async function campaign(
  client: LockClient,
  candidacy: AcquireOptions,
  { json }: OutputOptions,
  io: Io,
): Promise<void> {
  const { lock } = await waitForLock(client, candidacy, io)

  const result = { election: candidacy.name, token: lock.token, value: candidacy.value }
  await io.out(json ? JSON.stringify(result) : `elected (token ${lock.token})`)

  // The lock's signal fires when the leadership is lost, and its reason becomes the command's error.
  if (!lock.signal.aborted) await once(lock.signal, 'abort')
  lock.signal.throwIfAborted()
}

async function printLeaders(
  client: LockClient,
  election: string,
  { json }: OutputOptions,
  io: Io,
): Promise<void> {
  for await (const leader of client.observe(election, { signal: io.signal })) {
    await io.out(json ? JSON.stringify(leader) : formatLeader(leader))
  }
}
