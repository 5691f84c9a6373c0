// Tests `startNode` without Corosync. examples/hono tests it on real daemons.

import { strict as assert } from 'node:assert'
import { existsSync, readdirSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '@quorate/client'
import { defineMachine, MemoryDisk, type Storage } from '@quorate/core'
import { openStorage } from '@quorate/storage'
import { occupyPort } from '@quorate/test-support/occupy-port'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { hangLimitMs, waitUntil } from '@quorate/test-support/wait-until'
import { pino } from 'pino'
import { test } from 'uvu'
import { z } from 'zod'
import { defineService } from '../../service/define-service.ts'
import { type Disks, openMemoryStage } from '../playground/stage.ts'
import { startNode } from './start-node.ts'

const service = defineService({
  machine: defineMachine({
    name: 'tickets',
    version: 1,
    initial: () => ({ last: 0 }),
    inputs: { take: z.void() },
    reducers: { take: (state) => ++state.last },
  }),
  commands: { take: 'operator' },
})

const options = { dev: true, port: 0, log: null }
const timeouts = { responseTimeoutMs: hangLimitMs, deadlineMs: hangLimitMs }

test('a node keeps its data, can be closed twice, and leaves neither files nor listeners', async () => {
  const storage = temporaryFolder('start-node')
  const countListeners = () => ['SIGTERM', 'SIGINT', 'SIGHUP'].map((name) => process.listenerCount(name))
  const before = countListeners()

  for (const ticket of [1, 2]) {
    await using node = await startNode(service, { ...options, storage })
    await using client = connect<typeof service>(node.urls, timeouts)
    assert.equal(await client.submit.take(), ticket)

    const socket = decodeURIComponent(new URL(`${node.urls[0]}`).pathname)
    assert.equal(statSync(socket).mode & 0o777, 0o600)
    assert.deepEqual(countListeners(), before)

    await Promise.all([node.close(), node.close(), node.closed])
    assert.equal(existsSync(dirname(socket)), false)
    assert.equal(readdirSync(`${storage}/dev-tickets.tickets`).includes('unsaved'), false)
  }

  // The same application then starts without `dev`.
  await (await openStorage({ path: storage })).close()
})

test('clients keep working while the playground crashes and restarts each node', async () => {
  let printed = ''
  const log = pino({}, { write: (line) => (printed += line) })
  await using node = await startNode(service, { ...options, log })
  const [, page, token] = /Open (\S+)#(\S+)/.exec(printed) ?? []
  await using client = connect<typeof service>(node.urls, timeouts)

  for (const nodeid of [1, 2, 3]) {
    const act = (action: string) =>
      fetch(`${page}playground/nodes/${nodeid}/${action}?${token}`, { method: 'POST' })

    assert.equal((await act('crash')).status, 200)
    assert.equal(await client.submit.take(), nodeid)
    assert.equal((await act('restart')).status, 200)
  }

  // A read would fail if the round for the last restart outlasted its grace period.
  await waitUntil(() => node.replica.state.last === 3)
})

test('a save is an ordinary restart, so the group keeps its id', async () => {
  const storage = temporaryFolder('start-node')
  const ids = new Set<unknown>()

  for (const _start of [1, 2]) {
    await using node = await startNode(service, { ...options, storage })
    ids.add(`${node.replica.status.groupId} ${node.replica.history.id}`)
  }

  assert.equal(ids.size, 1)
})

test('startup fails with advice if setup reads the state before the group has migrated it', async () => {
  const storage = temporaryFolder('start-node')
  await (await startNode(service, { ...options, storage })).close()

  const { machine: previous } = service
  const machine = defineMachine({ ...previous.definition, version: 2, previous, migrate: (old) => old })
  const next = defineService({ machine, previous: service, setup: (node) => node.state.last })
  await assert.rejects(
    startNode(next, { ...options, storage }),
    /setup of version 2 .*node\.replica\.subscribe/,
  )
})

test('the ports need a token', async () => {
  let printed = ''
  await using _ = await startNode(service, {
    ...options,
    log: pino({}, { write: (line) => (printed += line) }),
  })
  const [, url, token] = /Node 1 listens on ([^"]+).*#token=(\S+)/s.exec(printed) ?? []

  const take = async (headers = {}) =>
    (await fetch(`${url}/commands/take`, { method: 'POST', headers })).status

  assert.deepEqual([await take(), await take({ authorization: `Bearer ${token}` })], [401, 200])
})

test('the playground waits for its token, even if that takes longer than a deadline', async () => {
  let held = Promise.resolve()
  const disks: Disks = {
    async open() {
      const storage = new MemoryDisk().open()
      const write: Storage['write'] = (...args) => void held.then(() => storage.write(...args))
      return { load: () => storage.load(), write, close: () => held.then(() => storage.close()) }
    },
    wipe() {},
  }

  const stage = await openMemoryStage(service, { log: null, limits: { deadlineMs: 100 } }, disks)
  held = sleep(2_000)
  await stage.addToken('token').finally(stage.close)
})

test('startup fails if the port is in use, or if `dev` is a string', async () => {
  const { port, other } = await occupyPort()
  await using _ = other

  await assert.rejects(startNode(service, { ...options, port }), /is already in use.*hot reload.*globalThis/)
  await assert.rejects(startNode(service, { ...options, dev: 'false' as never }), TypeError)
})

test.run()
