// Builds notes-service.ts, and copies it to hosts.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { equal, match } from 'uvu/assert'
import { buildFromSources } from '../../support/deploy/build.ts'
import { home } from '../../support/deploy/host.ts'
import { temporaryFolder } from '../../support/temporary-folder.ts'
import { waitForValue } from '../../support/wait-until.ts'
import { root } from '../../support/workspace.ts'
import { host, hosts } from './set-up.ts'

const folder = temporaryFolder('notes')

export const notesSettings = 'JWT_SECRET="top #secret"\n'

/**
 * Writes a build to all hosts, as `file` in root's home directory.
 *
 * @param code runs before the service starts
 */
export async function copyNotes(file: string, version: 1 | 2, code: string = ''): Promise<void> {
  const entry = join(folder, 'main.ts')
  const service = JSON.stringify(join(root, 'test/deploy/hosts/notes-service.ts'))
  writeFileSync(entry, `import { serveNotes } from ${service}\n${code}\nawait serveNotes(${version})`)
  const build = await buildFromSources(entry, 'notes')

  for (const target of hosts) {
    target.write(join(home, file), build)
    await target.run(`chmod +x ${file}`)
  }
}

/**
 * Checks that a command exits with 1, and says why. Its stdout must match `output`, or else be empty. Returns
 * its message.
 */
export async function checkFails(
  id: number,
  command: string,
  reason: RegExp,
  output = /^$/,
): Promise<string> {
  const { code, stdout, stderr } = await host(id).exec(command)

  equal(code, 1, stderr)
  match(stdout, output, stdout)
  match(stderr, reason, stderr)

  return stderr
}

/** Waits until the output of a command matches, and returns it. */
export const untilOutput = (id: number, command: string, expected: RegExp): Promise<string> =>
  waitForValue(async () => (await host(id).exec(`${command} 2>&1`)).stdout, expected)

export const untilNotesReady = (id: number): Promise<string> =>
  untilOutput(id, 'notes status', /^All nodes are ready\. /)
