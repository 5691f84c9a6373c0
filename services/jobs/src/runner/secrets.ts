// Reads a job's secrets from files on this node. Each file is read by a subprocess that runs as the job's
// user, so the kernel enforces access, and a job cannot obtain a file that only the service or root may read.

import type { Launcher } from '@quorate/privileged'
import type { RunAttempt } from './attempt.ts'

const secretBytesMax = 64 * 1024

/**
 * Returns the contents of a file, without its byte order mark and its trailing newline.
 *
 * @throws {Error} if the job's user cannot read the file, or it is too large or not text. The message never
 * quotes the contents
 */
export async function readSecret(
  path: string,
  { spec, lease }: RunAttempt,
  launcher: Launcher,
): Promise<string> {
  // Reading one byte more than the limit reveals a file that is too large.
  const commandLine = ['head', `-c${secretBytesMax + 1}`, '--', path]

  const chunks: Buffer[] = []
  const { code } = await launcher.launch(commandLine, {
    lease,
    killAfterMs: 0,
    user: spec.user,
    directory: '/',
    env: { PATH: '/usr/bin:/bin' },
    output: (data) => chunks.push(data),
  })
  if (code !== 0) {
    const user = spec.user ?? launcher.users[0]
    throw new Error(`The file ${path} is missing, or the user ${user} may not read it`)
  }

  const data = Buffer.concat(chunks)
  const invalidFile = `The file ${path} must contain at most 64 KiB of UTF-8 text, without a NUL character`
  if (data.length > secretBytesMax || data.includes(0)) throw new Error(invalidFile)

  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(data).replace(/\r?\n$/, '')
  } catch {
    throw new Error(invalidFile)
  }
}

/**
 * Maps each name in `paths` to the contents of its file. The files are read one at a time, so that an error
 * leaves no subprocess running.
 */
export async function readSecrets(
  paths: Readonly<Record<string, string>> | undefined,
  attempt: RunAttempt,
  launcher: Launcher,
): Promise<Record<string, string>> {
  const secrets = new Map<string, string>()
  for (const [name, path] of Object.entries(paths ?? {})) {
    secrets.set(name, await readSecret(path, attempt, launcher))
  }
  return Object.fromEntries(secrets)
}
