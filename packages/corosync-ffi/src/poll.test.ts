import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdtempSync, openSync, readSync, rmSync, writeSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { is, match, throws } from 'uvu/assert'
import { watchReadable } from './poll.ts'

/** Time after which the thread of a stopped or closed watch no longer polls. */
const quietMs = 300
const folder = mkdtempSync(join(tmpdir(), 'quorate-poll-'))
process.on('exit', () => rmSync(folder, { recursive: true }))

let fifoCount = 0

/** Returns one descriptor for both ends of a pipe. */
function openPipe(): number {
  const path = join(folder, String(++fifoCount))
  spawnSync('mkfifo', [path])
  return openSync(path, 'r+')
}

const drain = (fd: number): number => readSync(fd, Buffer.alloc(100))

for (const on of ['loop', 'thread'] as const) {
  const watching = suite(`watchReadable on the ${on}`)

  watching('calls back when there is something to read', async () => {
    const fd = openPipe()
    let bytesRead = 0
    const watch = watchReadable(fd, () => (bytesRead += drain(fd)), on)

    await sleep(20)
    is(bytesRead, 0)

    writeSync(fd, 'abc')
    await waitUntil(() => bytesRead === 3)
    writeSync(fd, 'de')
    await waitUntil(() => bytesRead === 5)

    watch.close()
    closeSync(fd)
  })

  watching('calls back again while something is left to read', async () => {
    const fd = openPipe()
    let calls = 0
    const watch = watchReadable(fd, () => calls++, on)

    writeSync(fd, 'abc')
    await waitUntil(() => calls > 3)

    watch.close()
    closeSync(fd)
  })

  watching('does not call back between stop and start', async () => {
    const fd = openPipe()
    let bytesRead = 0
    const watch = watchReadable(fd, () => (bytesRead += drain(fd)), on)

    watch.stop()
    writeSync(fd, 'a')
    await sleep(quietMs)
    is(bytesRead, 0)

    watch.start()
    await waitUntil(() => bytesRead === 1)

    watch.stop()
    watch.start()
    writeSync(fd, 'a')
    await waitUntil(() => bytesRead === 2)

    watch.close()
    closeSync(fd)
  })

  watching('does not call back after close, even if there is something to read', async () => {
    const fd = openPipe()
    let calls = 0
    const watch = watchReadable(fd, () => calls++, on)

    writeSync(fd, 'a')
    watch.close()
    await sleep(quietMs)

    is(calls, 0)

    closeSync(fd)
  })

  watching('can be closed by its own callback', async () => {
    const fd = openPipe()
    let calls = 0
    const watch = watchReadable(
      fd,
      () => {
        calls++
        watch.close()
      },
      on,
    )

    writeSync(fd, 'a')
    await waitUntil(() => calls > 0)
    await sleep(quietMs)

    is(calls, 1)

    closeSync(fd)
  })

  watching('throws for a descriptor that is not open', () => {
    const fd = openPipe()

    closeSync(fd)

    throws(() => watchReadable(fd, () => {}, on), /EBADF/)
    throws(() => watchReadable(-1, () => {}, on))
  })

  watching('reports an exception in its callback as uncaught, and continues', async () => {
    const fd = openPipe()
    let calls = 0
    const watch = watchReadable(
      fd,
      () => {
        drain(fd)
        if (++calls === 1) throw new Error('thrown in the callback')
      },
      on,
    )

    writeSync(fd, 'a')
    const [error] = await once(process, 'uncaughtException')
    match((error as Error).message, 'thrown in the callback')

    writeSync(fd, 'b')
    await waitUntil(() => calls === 2)

    watch.close()
    closeSync(fd)
  })

  watching('watches many descriptors concurrently', async () => {
    const seen = new Set<number>()
    const pipes = Array.from({ length: 12 }, openPipe)
    const watches = pipes.map((fd) => watchReadable(fd, () => seen.add(fd) && drain(fd), on))

    for (const fd of pipes) writeSync(fd, 'a')
    await waitUntil(() => seen.size === pipes.length)

    for (const watch of watches) watch.close()
    await sleep(quietMs)
    for (const fd of pipes) closeSync(fd)
  })

  /** Runs `code` with a `watch` in its own process. Returns 'closed' if it lived until the watch closed. */
  const runInChild = (code: string): string => {
    const script = `
      import { openSync } from 'node:fs'
      import { watchReadable } from ${JSON.stringify(new URL('./poll.ts', import.meta.url).href)}
      const watch = watchReadable(openSync(process.argv[1], 'r+'), () => {}, '${on}')
      const closeAfter = (ms) => setTimeout(() => { watch.close(); console.log('closed') }, ms).unref()
      ${code}`

    spawnSync('mkfifo', [join(folder, 'alone')])

    const args = [...process.execArgv, '--input-type=module', '-e', script, join(folder, 'alone')]
    const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
    is(status, 0, stderr)

    return stdout.trim()
  }

  watching('keeps the process alive until it is closed', () => {
    is(runInChild('closeAfter(500)'), 'closed')
  })

  watching.run()
}
