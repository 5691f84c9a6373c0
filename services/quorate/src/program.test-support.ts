// Runs the CLI in this process, against three in-process nodes.

import { spawn } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { DevGroup, type DevOptions } from '@quorate/server'
import type { Io } from '@quorate/server/internal/command-line'
import { run } from './program.ts'
import { type Services, service } from './serve.ts'

/** Options of a client that gives up only if a request hangs, and not because the host is slow. */
export const timeouts = { responseTimeoutMs: 60_000, deadlineMs: 60_000 }

export type Nodes = DevGroup<Services>

/** Access token of an operator. Only jobs with a command or request need it. */
export const token = 'secret'

export async function openNodes(options: Pick<DevOptions, 'optionsOf'> = {}): Promise<Nodes> {
  const nodes = await DevGroup.open(service, { log: null, limits: { deadlineMs: 60_000 }, ...options })
  await nodes.createToken('ann', { role: 'operator', token })
  return nodes
}

export const urlsOf = (nodes: Nodes): string[] => [1, 2, 3].map((nodeid) => nodes.url(nodeid))

/** A running CLI command and its output so far. */
export interface Running {
  readonly out: readonly string[]
  readonly problems: readonly string[]
  readonly code: Promise<number>

  /** Returns the output as a pipe would receive it. */
  stdout(): string

  bytes(): Buffer
  interrupt(): void
}

export function start(
  args: readonly string[],
  {
    isStdinTerminal = false,
    input = '' as string | Uint8Array,
    ask = async (): Promise<string> => `${input}`,
    /** Called after each line of the output. */
    printed = async (): Promise<void> => {},
    progress = undefined as Io['progress'],
  } = {},
): Running {
  const controller = new AbortController()
  const out: string[] = []
  const problems: string[] = []
  const written: Buffer[] = []

  const write = async (data: string | Uint8Array): Promise<void> => {
    written.push(Buffer.from(data))
    const text = `${written.at(-1)}`
    out.push(text.replace(/\n$/, ''))
    await printed()
  }

  const code = run(args, {
    out: (line) => write(`${line}\n`),
    write,
    input: async () => Buffer.from(input),
    ask,
    problem: (line) => problems.push(line),
    progress,
    isStdinTerminal,
    ignoredSignals: [],
    signal: controller.signal,
  })

  const bytes = (): Buffer => Buffer.concat(written)

  return {
    out,
    problems,
    code,
    bytes,
    stdout: () => `${bytes()}`,
    interrupt: () => controller.abort('SIGINT'),
  }
}

export async function finish(...args: string[]) {
  const { out, problems, code } = start(args)
  return { code: await code, out, problems }
}

/** Runs the CLI in its own terminal. */
export function openTerminal(args: string, main = fileURLToPath(new URL('main.ts', import.meta.url))) {
  const command = [process.execPath, ...process.execArgv, main, args].join(' ')
  return spawn('script', ['--quiet', '--command', command, '/dev/null'])
}
