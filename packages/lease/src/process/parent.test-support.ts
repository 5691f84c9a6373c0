// A process that a test can pause or kill. It has a leased child, which prints the time every millisecond.
//
// The message `hang` blocks the event loop. If the message is a number, the lease expires after that many
// milliseconds. The response contains the child's PID and the lease's expiry time.

import { spawnLeased } from './index.ts'

const heartbeatScript = 'setInterval(() => console.log(String(process.hrtime.bigint())), 1)'
const fromNow = (ms: number): bigint => process.hrtime.bigint() + BigInt(ms * 1e6)

const initialTtlMs = 3_600_000

let endNs = fromNow(initialTtlMs)
const lease = { signal: new AbortController().signal, expiresAtNs: () => endNs }
const child = spawnLeased(process.execPath, ['-e', heartbeatScript], {
  lease,
  stdio: ['ignore', 'inherit', 'inherit'],
})

function blockEventLoop(): never {
  while (true) {
    // Spin until the test kills this process.
  }
}

process.on('message', (message) => {
  if (message === 'hang') blockEventLoop()

  endNs = fromNow(message as number)
  process.send?.({ pid: child.pid, endNs: `${endNs}` })
})
