// A program that opens connections to a daemon that hangs.

import { defineMachine, openReplica } from '@quorate/core'
import { Library } from '@quorate/corosync-ffi'
import { cpgTransport } from '@quorate/cpg-transport'
import { serve } from '../remote.ts'

const machine = defineMachine({ name: 'empty', version: 1, initial: () => ({}), reducers: {} })

/**
 * Pauses the daemon for 100 ms after each new connection. If the next call blocks the event loop, no timer
 * can fire, and the daemon stays paused.
 */
function hangAfterEachHandle(daemon: number): void {
  const { callOnThread } = Library.prototype
  Library.prototype.callOnThread = async function (...args) {
    await callOnThread.apply(this, args)
    if (!args[0].includes('_initialize')) return
    process.kill(daemon, 'SIGSTOP')
    setTimeout(() => process.kill(daemon, 'SIGCONT'), 100)
  }
}

serve({
  /** Opens a replica. Returns 'open' or the code of the error. */
  async open(timeoutMs: number) {
    const signal = AbortSignal.timeout(timeoutMs)
    const opening = openReplica({ machine, group: 'patient', transport: cpgTransport(), signal })
    return opening.then(
      () => 'open',
      ({ code }) => code,
    )
  },
  async join(daemon: number) {
    hangAfterEachHandle(daemon)
    const transport = cpgTransport()
    const nodes = [await transport.nodeid(), await transport.configuredNodes?.()]
    await (await transport.join('patient', () => {})).close()
    return nodes
  },
  exit: () => process.exit(),
})
