// Runs the entry point of `npm start` as a child process.

import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'

const entryPoint = fileURLToPath(new URL('./main.ts', import.meta.url))

export function start(...options: string[]): ChildProcessWithoutNullStreams {
  return spawn(process.execPath, [...process.execArgv, entryPoint, ...options])
}

export async function run(
  ...options: string[]
): Promise<{ stdout: string; stderr: string; code: number | null }> {
  const child = start(...options)
  const exited = once(child, 'exit')
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr)])
  await exited
  return { stdout, stderr, code: child.exitCode }
}
