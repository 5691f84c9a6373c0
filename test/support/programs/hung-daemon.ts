// A child process that connects to an unresponsive Corosync daemon.

import { defineMachine, openReplica } from '@quorate/core'
import { Library } from '@quorate/corosync-ffi'
import { cpgTransport } from '@quorate/cpg-transport'
import { serve } from '../remote.ts'

const pauseMs = 100

const machine = defineMachine({ name: 'empty', version: 1, initial: () => ({}), reducers: {} })

/**
 * Pauses the daemon briefly after each new connection. If the next call blocks the event loop, no timer
 * can fire, and the daemon stays paused.
 */
function hangAfterEachHandle(daemonPid: number): void {
  const { callOnThread } = Library.prototype
  Library.prototype.callOnThread = async function (name, ...args) {
    await callOnThread.call(this, name, ...args)
    if (!name.includes('_initialize')) return

    process.kill(daemonPid, 'SIGSTOP')
    setTimeout(() => process.kill(daemonPid, 'SIGCONT'), pauseMs)
  }
}

serve({
  /** Opens a replica. Returns 'open' or the code of the error. */
  async open(timeoutMs: number) {
    const signal = AbortSignal.timeout(timeoutMs)
    const opening = openReplica({
      machine,
      group: 'patient',
      transport: cpgTransport(),
      inMemory: true,
      signal,
    })
    return opening.then(
      () => 'open',
      ({ code }) => code,
    )
  },

  /** Joins and leaves a group while the daemon keeps pausing. Returns the node id and configured nodes. */
  async join(daemonPid: number) {
    hangAfterEachHandle(daemonPid)

    const transport = cpgTransport()
    const nodeid = await transport.nodeid()
    const configuredNodes = await transport.configuredNodes?.()

    const channel = await transport.join('patient', () => {})
    await channel.close()
    return [nodeid, configuredNodes]
  },

  exit: () => process.exit(),
})
