// Playground nodes report the faults that a visitor causes, but raise no alarms about the playground itself.

import type { Status } from '@quorate/client'
import { actions, nodeids, openMemoryStage, Playground } from '@quorate/server/internal/playground'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { is, match, not } from 'uvu/assert'
import { ClusterClient } from '../src/cluster/client.ts'
import { checkPeers } from '../src/doctor/safeguards.ts'
import { service } from '../src/serve.ts'
import { tour } from './tour.ts'

const test = suite('reports in the playground')
const playgroundUrl = 'http://127.0.0.1:8093'
const stop = new AbortController()
let playground: Playground
let watched: Promise<void>

/** Keeps the nodes in slow motion, as an open page does. */
async function watch(): Promise<void> {
  for await (const { hasDiverged } of playground.follow({ isSlow: true })) is(hasDiverged, false)
}

test.before(async () => {
  const stage = await openMemoryStage(service, {
    group: 'quorate',
    prefix: 'quorate.',
    playgroundUrl,
    log: null,
  })

  playground = new Playground(stage, tour, stop.signal)
  watched = watch()
})

test.after(async () => {
  stop.abort()
  await watched
  await playground.close()
})

const connect = (node: number) => new ClusterClient({ urls: [playground.stage.url(node)] })

async function readStatus(node: number): Promise<Status> {
  await using client = connect(node)
  return await client.status()
}

const falseAlarm = /disk is slow|and its Corosync|Corosync runs there|systemctl|quorate recover|mounted/

/** Checks the status of each running node, and its events, which are also the lines of its log. */
async function checkReports(): Promise<void> {
  const reports = await playground.until('the nodes report', (all) => all)
  for (const node of nodeids.filter((_, index) => reports[index] !== null)) {
    await using client = connect(node)
    const status = await client.status()

    not.match(JSON.stringify([status, await client.admin.query.timeline()]), falseAlarm)
    for (const { code, hint } of status.problems) if (code === 'silent') match(hint, 'playground')
  }
}

for (const { title } of tour) {
  test(`the step "${title}" raises no false alarm`, async () => {
    // A step's text must not quote a digest (eight hex digits): the sample load changes the digest every few
    // seconds, so the page would soon show another one.
    not.match(await playground.runStep(), /\b[\da-f]{8}\b/)
    await checkReports()
  })
}

for (const action of actions) {
  test(`${action} raises no false alarm, and only a restart resets the uptime`, async () => {
    const readStart = async () => (await readStatus(3)).nodes[2]?.startedMs
    await playground.recover()
    const before = await readStart()

    await playground.act(action, 3)
    const processState = await playground.until('node 3 is listed', (_, { nodes }) => nodes[2]?.process)
    await checkReports()
    await playground.recover()

    is((await readStart()) === before, processState === 'running')

    await waitUntil(async () => (await readStatus(1)).standing.ok)
    await checkReports()
  })
}

test("doctor does not ask for TLS between the playground's nodes", async () => {
  await using client = connect(1)
  is((await checkPeers(await client.status(), client.nodes)).result, 'skipped')
})

test.run()
