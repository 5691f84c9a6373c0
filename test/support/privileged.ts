// Stands in for systemd's socket activation in the Debian package, by starting a privileged process for each
// connection to a socket.

import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { programForThisHost } from '@quorate/privileged'

export interface Privileged extends AsyncDisposable {
  readonly socket: string
  readonly usersFile: string

  /** The process of each connection so far. */
  readonly processes: readonly ChildProcess[]
}

const killChildrenScript = 'for pid do kill -KILL $(cat /proc/$pid/task/$pid/children); done'

/** Ignores failures, because a child may already have exited together with its service. */
function killChildren(parents: readonly ChildProcess[]): void {
  const pids = parents.filter(({ exitCode }) => exitCode === null).map(({ pid }) => `${pid}`)
  if (pids.length > 0) spawnSync('sh', ['-c', killChildrenScript, 'sh', ...pids])
}

/**
 * Listens on a new socket, with `users` as the lines of the users file. If `hasCgroups` is false, control
 * groups are hidden from the privileged processes. Needs root.
 */
export async function servePrivileged(
  users: readonly string[],
  { hasCgroups = true } = {},
): Promise<Privileged> {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-privileged-'))
  const socket = join(folder, 'socket')
  const usersFile = join(folder, 'users')
  writeFileSync(usersFile, `# Users\n${users.join('\n')}\n`, { mode: 0o644 })

  const setup = hasCgroups ? '' : 'mount -t tmpfs none /sys/fs/cgroup;'
  const script = `${setup} umask 077; exec perl -e "$@"`

  const processes: ChildProcess[] = []
  const exits: Promise<unknown>[] = []
  const server = createServer({ pauseOnConnect: true }, (connection) => {
    const args = ['--mount', 'sh', '-ec', script, 'sh', programForThisHost(), usersFile]
    const child = spawn('unshare', args, { stdio: [connection, connection, 'ignore'] })
    processes.push(child)
    exits.push(once(child, 'exit'))

    // The child has its own copy of the descriptor.
    connection.destroy()
  }).listen(socket)
  await once(server, 'listening')

  return {
    socket,
    usersFile,
    processes,
    async [Symbol.asyncDispose]() {
      server.close()

      // Each process has a child that serves the connection. Once that child exits, its parent cleans up.
      killChildren(processes)
      await Promise.all(exits)
      rmSync(folder, { recursive: true })
    },
  }
}
