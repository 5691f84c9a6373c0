// Tests the playground of a user's service through its HTTP routes.

import { once } from 'node:events'
import { createServer } from 'node:net'
import type { PlaygroundState } from '@quorate/page'
import { pino } from 'pino'
import { suite } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { counterService } from '../../counter.test-support.ts'
import { actions, nodeids } from './playground.ts'
import { servePlayground } from './serve.ts'
import { openMemoryStage } from './stage.ts'

const test = suite('playground')
const stop = new AbortController()
let served: Promise<void>
let playgroundUrl = ''
let token = ''
let urls = [] as readonly string[]

test.before(
  () =>
    new Promise<void>((resolve, reject) => {
      served = servePlayground({
        port: 0,
        log: pino({ enabled: false }),
        signal: stop.signal,
        openStage(url) {
          playgroundUrl = url
          const options = { log: null, playgroundUrl, limits: { deadlineMs: 60_000 } }
          return openMemoryStage(counterService, options)
        },
        async load(...started) {
          ;[urls, token] = started
          resolve()
        },
      }).catch(reject)
    }),
)

test.after(() => {
  stop.abort()
  return served
})

const postJson = (body: object) => ({
  method: 'POST',
  headers: { 'content-type': 'application/json' },
  body: JSON.stringify(body),
})

async function act(action: string, ...nodes: readonly number[]): Promise<void> {
  for (const node of nodes) {
    is(
      (await fetch(`${playgroundUrl}/playground/nodes/${node}/${action}?token=${token}`, postJson({})))
        .status,
      200,
    )
  }
}

/** Follows the events in slow motion, and returns the first state that matches. */
async function readUntil(isWanted: (state: PlaygroundState) => unknown): Promise<PlaygroundState> {
  const { body } = await fetch(`${playgroundUrl}/playground/events?token=${token}&slow=true`)
  let text = ''
  for await (const chunk of body?.pipeThrough(new TextDecoderStream()) ?? []) {
    const lines = (text + chunk).split('\n')
    text = lines.pop() ?? ''
    const states = lines.filter((line) => line.startsWith('data:')).map((line) => JSON.parse(line.slice(5)))
    const found = states.find(isWanted)
    if (found) return found
  }

  throw new Error('The stream has ended')
}

const paths = [...actions.map((action) => `nodes/1/${action}`), 'nodes/1/cmap', 'tour', 'events']
const requestFor = (path: string) => (path === 'events' ? {} : postJson({ key: 'quorate.x', value: 1 }))

test('a node has no route that causes a fault, not even for an operator', async () => {
  for (const path of paths) {
    is((await fetch(`${urls[0]}/playground/${path}?token=${token}`, requestFor(path))).status, 404, path)
  }
})

test('every route of the playground needs its token', async () => {
  for (const path of paths) {
    for (const query of ['', `?token=${'x'.repeat(token.length)}`]) {
      is((await fetch(`${playgroundUrl}/playground/${path}${query}`, requestFor(path))).status, 401, path)
    }
  }
})

test('an entry is delivered to all nodes at the same position, and committed later', async () => {
  await readUntil(({ agreement }) => agreement)

  // A busy host can miss the moment between delivery and commit, in which case we try the next entry.
  for (let [by, wasDelivered] = [1, false]; !wasDelivered; by++) {
    let added: Promise<Response> | undefined
    const findEntries = ({ nodes }: PlaygroundState) =>
      nodes.map(({ report }) => report?.entries.find(({ input }) => input === by))

    const state = await readUntil((state) => {
      added ??= fetch(`${urls[1]}/value`, postJson({ by }))
      wasDelivered ||= findEntries(state).every((entry) => entry?.isCommitted === false)
      return findEntries(state).every((entry) => entry?.isCommitted)
    })

    is(new Set(findEntries(state).map((entry) => `${entry?.index} ${entry?.chain}`)).size, 1)
    is((await added)?.status, 200)
    ok(by < 50, 'no entry was ever seen before its commit')
  }
})

test('the state survives a crash of all nodes, and a second disk cannot be wiped', async () => {
  const before = (await (await fetch(`${urls[0]}/value`)).json()) as { value: number }

  // The previous test raised the counter.
  ok(before.value > 0)

  await act('wipe', 3)
  const second = await fetch(`${playgroundUrl}/playground/nodes/2/wipe?token=${token}`, postJson({}))
  is(second.status, 409)

  await act('crash', 1, 2)
  await readUntil(
    ({ nodes, agreement }) => agreement === null && nodes.every(({ report }) => report === null),
  )

  await act('restart', ...nodeids)
  const { nodes } = await readUntil(({ agreement }) => agreement)
  ok(nodes[2]?.report?.events.some(({ kind }) => kind === 'transfer'))
  equal(await (await fetch(`${urls[2]}/value`)).json(), before)
})

test('a node whose port is taken stays crashed, and starts once the port is free', async () => {
  await act('crash', 3)
  const other = createServer().listen(Number(new URL(`${urls[2]}`).port), '127.0.0.1')
  await once(other, 'listening')

  const { status } = await fetch(`${playgroundUrl}/playground/nodes/3/restart?token=${token}`, postJson({}))
  await once(other.close(), 'close')

  is(status, 500)

  await act('restart', 3)
  await readUntil(({ agreement }) => agreement)
})

test.run()
