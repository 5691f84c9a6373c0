// Reads the secrets of a job from files on this node. A command of the job's user reads each file. So the
// kernel decides what the job may read, and a job cannot get a file that only the service or root may read.

import type { Launcher } from '@quorate/privileged'
import type { RunAttempt } from './attempt.ts'

const secretBytesMax = 64 * 1024

/**
 * Returns the text of a file, without the line feed at its end.
 *
 * @throws {Error} the job's user cannot read the file, or it is no short text. The message never quotes the
 * file
 */
export async function readSecret(
  path: string,
  { spec, lease }: RunAttempt,
  launcher: Launcher,
): Promise<string> {
  const parts: Buffer[] = []
  const { code } = await launcher.launch(['head', `-c${secretBytesMax + 1}`, '--', path], {
    lease,
    killAfterMs: 0,
    user: spec.user,
    directory: '/',
    env: { PATH: '/usr/bin:/bin' },
    output: (data) => parts.push(data),
  })
  if (code !== 0) {
    throw new Error(
      `The file ${path} is missing, or the user ${spec.user ?? launcher.users[0]} may not read it`,
    )
  }
  const data = Buffer.concat(parts)
  const text = data.toString()
  if (data.length > secretBytesMax || text.includes('\0') || !data.equals(Buffer.from(text))) {
    throw new Error(`The file ${path} must contain at most 64 KiB of UTF-8 text, without a NUL character`)
  }
  return text.replace(/\r?\n$/, '')
}

/**
 * Replaces each path by the text of its file. Reads one after the other, so that none is left running after
 * an error.
 */
export async function readSecrets(
  paths: Readonly<Record<string, string>> | undefined,
  attempt: RunAttempt,
  launcher: Launcher,
): Promise<Record<string, string>> {
  const secrets = []
  for (const [name, path] of Object.entries(paths ?? {})) {
    secrets.push([name, await readSecret(path, attempt, launcher)])
  }
  return Object.fromEntries(secrets)
}
