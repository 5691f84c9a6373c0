// Joins a group, and closes the channel when stdin closes. Nothing may keep the process alive after that.

import { once } from 'node:events'
import { cpgTransport } from '@quorate/cpg-transport'

const channel = await cpgTransport().join('short-lived', () => {})
channel.send(Buffer.from('hello'))

// A rejected join must not keep the process alive either.
const [secondJoin] = await Promise.allSettled([cpgTransport().join('short-lived', () => {})])
console.log(secondJoin.status === 'rejected' ? 'joined once' : 'joined twice')

process.stdin.resume()
await once(process.stdin, 'end')

// If the daemon hangs, this call gets no response, and only settles when the channel closes.
channel.consumers?.().catch(() => {})
await channel.close()
console.log('closed')
