// The ZooKeeper client driver, built on node-zookeeper-client. Each key is a znode directly below the root.

import { connect as connectSocket } from 'node:net'
import { text } from 'node:stream/consumers'
import zookeeper from 'node-zookeeper-client'
import { clientPort } from '../servers/zookeeper.ts'
import type { ClientDriver, StoreClient } from './client.ts'
import { sync } from './zookeeper-sync.ts'

/** The library's default of 1,000 ms would distort the measured times. */
const reconnectDelayMs = 10

const sessionTimeoutMs = 30_000
const { NO_NODE, NODE_EXISTS } = zookeeper.Exception

type Callback<T> = (error: Error | zookeeper.Exception | null, result: T) => void

export const zookeeperDriver: ClientDriver = { connect, isLeader }

function connect(address: string): StoreClient {
  const client = zookeeper.createClient(`${address}:${clientPort}`, {
    spinDelay: reconnectDelayMs,
    sessionTimeout: sessionTimeoutMs,
  })
  client.connect()

  return {
    async put(key, value) {
      const path = `/${key}`
      const data = Buffer.from(value)
      const stat = await callIgnoring(NO_NODE, (done) => client.setData(path, data, done))
      if (stat !== undefined) return

      // Another caller may create the key first, in which case its value is good enough for a benchmark.
      await callIgnoring(NODE_EXISTS, (done) => client.create(path, data, done))
    },

    async get(key) {
      // The read need not wait for the sync, because a server handles the requests of a session in order.
      const synced = sync(client, `/${key}`)
      const data = await callIgnoring<Buffer>(NO_NODE, (done) => client.getData(`/${key}`, done))
      await synced

      return data?.toString() ?? null
    },

    close: () => client.close(),
  }
}

/** Asks a server for its role with the four-letter command `srvr`. */
async function isLeader(address: string): Promise<boolean> {
  const socket = connectSocket(clientPort, address)
  socket.end('srvr')

  return /^Mode: leader$/m.test(await text(socket))
}

/** Resolves with the result of a callback-style call, or with `undefined` if it fails with `errorCode`. */
function callIgnoring<T>(errorCode: number, call: (done: Callback<T>) => void): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    call((error, result) => {
      if (!error) {
        resolve(result)
      } else if ('getCode' in error && error.getCode() === errorCode) {
        resolve(undefined)
      } else {
        reject(error)
      }
    })
  })
}
