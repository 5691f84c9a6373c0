// A child process that opens each kind of Corosync handle and reports how that went. Opening a handle first
// *probes* the daemon's socket, and only then lets the C library connect to it.

import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import { createServer } from 'node:net'
import { CmapConnection } from '@quorate/cmap-config'
import { Library, unixListener } from '@quorate/corosync-ffi'
import { Cpg, Quorum, VoteQuorum } from '@quorate/cpg-transport'
import { bindSocket } from '../libc-sockets.ts'
import { serve } from '../remote.ts'
import { setEffectiveUser } from '../switch-user.ts'
import { waitUntil } from '../wait-until.ts'

/** Length of an abstract socket name that fills `sun_path`, without its leading NUL. */
const socketNameLength = 107

const handleClasses = { cmap: CmapConnection, cpg: Cpg, quorum: Quorum, votequorum: VoteQuorum }

/** Names of the functions that were called on other threads since the last `open`. */
let calls: string[] = []

/** If set, runs once between the probe and the library's own connection. */
let afterProbe: (() => Promise<void>) | undefined

const { callOnThread } = Library.prototype
Library.prototype.callOnThread = async function (name, ...args) {
  calls.push(name)
  await afterProbe?.()
  afterProbe = undefined
  return callOnThread.call(this, name, ...args)
}

const countDescriptors = (): number => readdirSync('/proc/self/fd').length

serve({
  /** Opens and closes a handle. Returns the outcome, the library calls and a count of leaked descriptors. */
  async open(service: keyof typeof handleClasses) {
    calls = []
    const descriptorsBefore = countDescriptors()

    const opening = handleClasses[service].open().then((handle) => handle.close())
    const failure = await opening.catch((error) => error)

    const { code = 'ok', message = '' } = failure ?? {}
    return { code, message, calls, leaked: countDescriptors() - descriptorsBefore }
  },

  /** Listens on a service's socket, and yields it to a waiting impostor just after the next probe. */
  async loseRace(service: string) {
    const name = service.padEnd(socketNameLength, '\0')
    const fd = bindSocket('stream', `\0${name}`)
    const server = createServer((connection) => connection.destroy()).listen({ fd })
    await once(server, 'listening')

    afterProbe = async () => {
      server.close()
      await waitUntil(() => unixListener(`@${name}`) !== null)
    }
  },

  become: setEffectiveUser,
})
