// Does for tests what systemd does for the Debian package: starts a privileged process for each connection to
// a socket.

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

/** Kills the children of the processes in its arguments. Some may have ended, because their service has. */
const killChildren = 'for pid do kill -KILL $(cat /proc/$pid/task/$pid/children); done'

/** Needs root. */
export async function servePrivileged(
  users: readonly string[],
  { hasCgroups = true } = {},
): Promise<Privileged> {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-privileged-'))
  const [socket, usersFile] = [join(folder, 'socket'), join(folder, 'users')]
  writeFileSync(usersFile, `# Users\n${users.join('\n')}\n`, { mode: 0o644 })
  const script = `${hasCgroups ? '' : 'mount -t tmpfs none /sys/fs/cgroup;'} umask 077; exec perl -e "$@"`
  const processes: ChildProcess[] = []
  const ends: Promise<unknown>[] = []
  const server = createServer({ pauseOnConnect: true }, (connection) => {
    const args = ['--mount', 'sh', '-ec', script, 'sh', programForThisHost(), usersFile]
    const child = spawn('unshare', args, { stdio: [connection, connection, 'ignore'] })
    processes.push(child)
    ends.push(once(child, 'exit'))
    connection.destroy()
  }).listen(socket)
  await once(server, 'listening')
  return {
    socket,
    usersFile,
    processes,
    async [Symbol.asyncDispose]() {
      server.close()
      // The child of each process serves the connection. When it has ended, its parent cleans up.
      const running = processes.filter(({ exitCode }) => exitCode === null)
      if (running.length > 0) {
        spawnSync('sh', ['-c', killChildren, 'sh', ...running.map(({ pid }) => `${pid}`)])
      }
      await Promise.all(ends)
      rmSync(folder, { recursive: true })
    },
  }
}
