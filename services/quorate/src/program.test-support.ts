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

/** An operator's token. It is only required for jobs that run a shell command or send an HTTP request. */
export const token = 'secret'

export async function openNodes(options: Pick<DevOptions, 'optionsOf'> = {}): Promise<Nodes> {
  const nodes = await DevGroup.open(service, { log: null, limits: { deadlineMs: 60_000 }, ...options })
  await nodes.createToken('ann', { role: 'operator', token })
  return nodes
}

export const urlsOf = (nodes: Nodes): string[] => [1, 2, 3].map((nodeid) => nodes.url(nodeid))

/** A running CLI command and its output so far. */
export interface Running {
  /** One element for each write to stdout, without its trailing newline. */
  readonly out: readonly string[]

  /** The lines written to stderr. */
  readonly problems: readonly string[]

  /** Resolves with the exit code. */
  readonly code: Promise<number>

  /** Returns the output as a pipe would receive it. */
  stdout(): string

  /** Like `stdout`, for binary output. */
  bytes(): Buffer

  /** Simulates Ctrl-C. */
  interrupt(): void
}

interface StartOptions {
  readonly isStdinTerminal?: boolean | undefined

  /** The contents of stdin. */
  readonly input?: string | Uint8Array | undefined

  /** Replies to a prompt. By default, the reply is `input`. */
  readonly ask?: (() => Promise<string>) | undefined

  /** Called after each write to stdout, which completes only when this resolves. */
  readonly printed?: (() => Promise<void>) | undefined

  readonly progress?: Io['progress']
}

/** Starts a CLI command, and captures its output. */
export function start(args: readonly string[], options: StartOptions = {}): Running {
  const { isStdinTerminal = false, input = '', ask = async () => `${input}`, printed, progress } = options
  const controller = new AbortController()
  const out: string[] = []
  const problems: string[] = []
  const written: Buffer[] = []

  const write = async (data: string | Uint8Array): Promise<void> => {
    const chunk = Buffer.from(data)
    written.push(chunk)
    out.push(chunk.toString().replace(/\n$/, ''))
    await printed?.()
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
    stdout: () => bytes().toString(),
    interrupt: () => controller.abort('SIGINT'),
  }
}

/** Runs a CLI command to completion. */
export async function finish(...args: string[]) {
  const { out, problems, code } = start(args)
  return { code: await code, out, problems }
}

/** Runs the CLI as a child process, on a pseudo-terminal that `script` provides. */
export function openTerminal(args: string, main = fileURLToPath(new URL('main.ts', import.meta.url))) {
  const command = [process.execPath, ...process.execArgv, main, args].join(' ')
  return spawn('script', ['--quiet', '--command', command, '/dev/null'])
}
