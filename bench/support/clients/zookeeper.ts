// ZooKeeper through node-zookeeper-client. A key is an entry below the root of ZooKeeper's tree.

import { connect as connectSocket } from 'node:net'
import { text } from 'node:stream/consumers'
import zookeeper, { type Client } from 'node-zookeeper-client'
import { clientPort } from '../servers/zookeeper.ts'
import type { StoreClient, System } from './client.ts'
import { sync } from './zookeeper-sync.ts'

/** Delay between two attempts to connect, in ms. The default of 1,000 would distort the measured times. */
const spinDelay = 10
const sessionTimeout = 30_000
const { NO_NODE, NODE_EXISTS } = zookeeper.Exception

function connect(address: string): Client {
  const client = zookeeper.createClient(`${address}:${clientPort}`, { spinDelay, sessionTimeout })
  client.connect()
  return client
}

type Done<T> = (error: Error | zookeeper.Exception | null, result: T) => void

/** Returns the result of a call, or `undefined` if it fails with `code`. */
function result<T>(call: (done: Done<T>) => void, code: number): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    call((error, value) => {
      if (!error) resolve(value)
      else if ('getCode' in error && error.getCode() === code) resolve(undefined)
      else reject(error)
    })
  })
}

function store(address: string): StoreClient {
  const client = connect(address)
  return {
    async put(key, value) {
      const path = `/${key}`
      const data = Buffer.from(value)
      const stat = await result((done) => client.setData(path, data, done), NO_NODE)
      // Another caller may have created the key meanwhile. Its value is good enough for a bench.
      if (stat === undefined) await result((done) => client.create(path, data, done), NODE_EXISTS)
    },
    async get(key) {
      // Both requests are sent at once, since a server answers the requests of a session in order.
      const synced = sync(client, `/${key}`)
      const data = await result((done: Done<Buffer>) => client.getData(`/${key}`, done), NO_NODE)
      await synced
      return data?.toString() ?? null
    },
    close: () => client.close(),
  }
}

export const zookeeperClients: System = {
  store,
  async leads(address) {
    const socket = connectSocket(clientPort, address)
    socket.end('srvr')
    return /^Mode: leader$/m.test(await text(socket))
  },
}
