#!/usr/bin/env node
// The process of the CLI `quorate`: connects program.ts to streams and signals.

import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { addAbortSignal } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { closedPipeCode, openStdout, plain, print } from '@quorate/server/command-line'
import { readIgnoredSignals } from './ignored-signals.ts'
import { sameSignalMs } from './lock/forward-signals.ts'

const stdout = openStdout()
const { stderr } = process
const ending = new AbortController()
const { signal } = ending
/** Exit code if the output could not be written. */
let unwritten: number | undefined
stdout.on('error', ({ code, message }: NodeJS.ErrnoException) => {
  if (unwritten !== undefined) return
  // A reader that has closed the pipe, such as `head`, needs no message.
  unwritten = code === 'EPIPE' ? closedPipeCode : 1
  if (unwritten === 1) stderr.write(`The output could not be written: ${message}\n`)
  // The error may arrive after `run` has ended.
  process.exitCode = unwritten
  ending.abort('SIGPIPE')
})
// Continue without stderr: a process that holds a lock must still release it.
stderr.on('error', () => {})
const ignoredSignals = readIgnoredSignals()
let signalledMs = Number.NEGATIVE_INFINITY
for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2'] as const)
  process.on(name, () => {
    if (ignoredSignals.includes(name) || performance.now() - signalledMs < sameSignalMs) return
    signalledMs = performance.now()
    // A second Ctrl-C ends the process immediately, unless `serve` or the command of `lock run` is running.
    if (signal.aborted && name === 'SIGINT' && process.listenerCount(name) === 1) process.exit(128 + 2)
    ending.abort(name)
  })

async function write(data: string | Uint8Array): Promise<void> {
  signal.throwIfAborted()
  if (!print(stdout, data)) await once(stdout, 'drain', { signal }).catch(() => signal.throwIfAborted())
}

// Loading takes a while. So it follows the handlers above: without them, even an ignored signal ends this process.
const { run } = await import('./program.ts')
const code = await run(process.argv.slice(2), {
  out: (line) => write(`${line}\n`),
  write,
  async input() {
    try {
      return await buffer(addAbortSignal(signal, process.stdin))
    } catch (error) {
      signal.throwIfAborted()
      throw error
    }
  },
  async ask(question) {
    stderr.write(question)
    const lines = createInterface({ input: process.stdin, signal })
    try {
      for await (const line of lines) return line
      return ''
    } finally {
      lines.close() // Otherwise, this process would wait for further lines.
    }
  },
  problem: (line) => print(stderr, `${line}\n`),
  progress: stderr.isTTY ? (text) => stderr.write(`\r\x1b[K${plain(text)}`) : undefined,
  isStdinTerminal: process.stdin.isTTY === true,
  ignoredSignals,
  signal,
})
process.exitCode = unwritten ?? code
