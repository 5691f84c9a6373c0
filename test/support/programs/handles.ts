// A program that opens each kind of handle.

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

const classes = { cmap: CmapConnection, cpg: Cpg, quorum: Quorum, votequorum: VoteQuorum }

/** Names of the functions that were called on other threads since the last `open`. */
let calls: string[] = []
/** Runs between the probe and the library's own connection. */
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
  async open(service: keyof typeof classes) {
    calls = []
    const before = countDescriptors()
    const opening = classes[service].open().then((handle) => handle.close())
    const { code = 'ok', message = '' } = (await opening.catch((error) => error)) ?? {}
    return { code, message, calls, leaked: countDescriptors() - before }
  },
  /** Listens on a service's socket, and yields it to a waiting impostor just after the next probe. */
  async loseRace(service: string) {
    const name = service.padEnd(107, '\0')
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
