// Tests the requests that a job worker sends to its node, which is a plain HTTP server here.

import { once } from 'node:events'
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { createStandIn } from '@quorate/test-support/stand-in'
import { test } from 'uvu'
import { equal, is, match, ok, unreachable } from 'uvu/assert'
import { ServiceCalls } from '../base/calls.ts'
import { Nodes } from '../base/nodes.ts'
import { JobClient } from './client.ts'
import { performWork, type Work } from './work.ts'

interface Run {
  greet(work: Work): unknown

  /** Responds to a request about the run. `events` is the stream that delivered the run. */
  respond(request: IncomingMessage, response: ServerResponse, events: ServerResponse): unknown

  /** Stops the application. */
  readonly stop: AbortController

  readonly responseTimeoutMs?: number
  warn?(message: string): void
}

const formatLease = (leaseMs: number, isStopped = false): string =>
  JSON.stringify({ result: { leaseMs, isStopped } })

/** Lets an application perform one run with the handler `greet`, until `stop` is aborted. */
async function perform({
  greet,
  respond,
  stop,
  responseTimeoutMs = 2_000,
  warn = unreachable,
}: Run): Promise<void> {
  let events: ServerResponse
  const server = createStandIn((request, response) => {
    // A probe.
    if (request.url === '/websocket') return void response.end('{}')
    if (request.url !== '/watches/jobs/attempts') return void respond(request, response, events)

    events = response.writeHead(200, { 'content-type': 'text/event-stream' })
    events.write('event: item\ndata: {"type":"run","run":{"run":1,"token":5,"handler":"greet"}}\n\n')
  })

  await once(server.listen(0, '127.0.0.1'), 'listening')
  const nodes = new Nodes([`http://127.0.0.1:${(server.address() as AddressInfo).port}`], {
    responseTimeoutMs,
    webSocket: false,
  })

  await performWork(new ServiceCalls(nodes, 'jobs'), { greet }, stop.signal, warn)

  nodes.close()
  server.closeAllConnections()
  server.close()
}

test('output is sent only once, even if the handler returns during a lease renewal', async () => {
  const outputs: string[] = []
  const stop = new AbortController()
  const renewal = new EventTarget()

  await perform({
    stop,
    async greet({ log }) {
      log('Hello')
      await once(renewal, 'begin')
    },
    async respond(request, response) {
      outputs.push(JSON.parse(await text(request)).output)

      // The second request is a renewal. The handler returns while its response is delayed.
      if (outputs.length === 2) {
        renewal.dispatchEvent(new Event('begin'))
        await sleep(200)
      }

      response.end(formatLease(60_000))
      if (request.url?.endsWith('endAttempt')) stop.abort()
    },
  })

  // The requests are the first lease, the renewal and the outcome.
  equal(outputs, ['', 'Hello\n', ''])
})

test('a handler that blocks past its lease sees an aborted signal before any timer runs', async () => {
  const stop = new AbortController()
  const abortedStates: boolean[] = []

  await perform({
    stop,
    greet({ signal }) {
      const { now } = performance
      abortedStates.push(signal.aborted)
      performance.now = () => now.call(performance) + 600_000
      abortedStates.push(signal.aborted)
      performance.now = now
      stop.abort()
    },
    respond: (_, response) => response.end(formatLease(200000)),
  })

  equal(abortedStates, [false, true])
})

test('an application waits for its first lease as long as the node responds', async () => {
  const { now } = performance
  const stop = new AbortController()
  let requests = 0
  let handlerCalls = 0

  await perform({
    stop,
    responseTimeoutMs: 60_000,
    greet: () => void handlerCalls++,
    respond(_, response) {
      // The group stalls for a minute: 12 requests take 5 s each, and get no lease.
      const elapsedMs = Math.min(++requests, 12) * 5_000
      performance.now = () => now.call(performance) + elapsedMs
      response.end(formatLease(requests <= 12 ? 0 : 60_000))
      if (requests === 1) stop.abort()
    },
  })

  performance.now = now

  is(handlerCalls, 1)
})

test('only the tail of long output is sent, and a request without a response is retried after a pause', async () => {
  const sizes: number[] = []
  let isSilent = true
  const stop = new AbortController()

  await perform({
    stop,
    greet({ log }) {
      for (let line = 0; line < 1_000; line++) log('x'.repeat(999))
      setTimeout(() => {
        isSilent = false
      }, 1_000)
    },
    async respond(request, response) {
      const { output } = JSON.parse(await text(request))
      sizes.push(output.length)
      if (sizes.length > 1 && isSilent) request.socket.destroy()
      else response.end(formatLease(60_000))
      if (request.url?.endsWith('endAttempt')) stop.abort()
    },
  })

  // A request carries at most 10,000 characters, so the whole output would need 100 requests.
  ok(sizes.length < 20, `${sizes.length} requests`)
})

test('after a stop, all output is sent, and an unacknowledged outcome is sent again', async () => {
  const stop = new AbortController()
  const written = 'x'.repeat(25_000)
  let output = ''
  let outcomes = 0
  let stopRun = (): unknown => undefined

  await perform({
    stop,
    async greet({ log, signal }) {
      stopRun()
      await once(signal, 'abort')
      log(written)
      stop.abort()
    },
    async respond(request, response, events) {
      stopRun = () => events.write('event: item\ndata: {"type":"stop","run":1}\n\n')
      const body = JSON.parse(await text(request))
      if (request.url?.endsWith('endAttempt') && ++outcomes === 1) {
        request.socket.destroy()
        return
      }

      output += body.output
      response.end(formatLease(60_000, output !== ''))
    },
  })

  // `log` appends a line feed.
  equal([output.length, outcomes], [written.length + 1, 2])
})

test('a run starts even if its node responds only to the second lease request', async () => {
  const stop = new AbortController()
  const timer = setTimeout(() => stop.abort(), 2_000)
  let requests = 0
  let hasStarted = false

  await perform({
    stop,
    responseTimeoutMs: 100,
    greet() {
      hasStarted = true
      stop.abort()
    },
    respond(_, response) {
      if (++requests > 1) response.end(formatLease(60_000))
    },
  })

  clearTimeout(timer)

  ok(hasStarted)
})

test("if a lease expires before the node's response arrives, the handler waits for the next lease", async () => {
  const stop = new AbortController()
  let requests = 0
  let requestsBeforeStart = 0

  await perform({
    stop,
    greet() {
      requestsBeforeStart = requests
      stop.abort()
    },
    async respond(_, response) {
      const isLate = ++requests === 1
      if (isLate) await sleep(200)
      response.end(formatLease(isLate ? 100 : 5_000))
    },
  })

  ok(requestsBeforeStart > 1, `${requestsBeforeStart} requests`)
})

test('no outcome is sent for a handler that was aborted because its node was silent', async () => {
  const stop = new AbortController()
  const paths: (string | undefined)[] = []
  let hasStarted = false

  await perform({
    stop,
    responseTimeoutMs: 100,
    async greet({ signal }) {
      hasStarted = true
      await once(signal, 'abort')
      stop.abort()
      signal.throwIfAborted()
    },
    respond({ url }, response) {
      paths.push(url)
      if (!hasStarted) response.end(formatLease(1000))
    },
  })

  equal(
    paths.filter((path) => !path?.endsWith('renewAttempt')),
    [],
  )
})

test('a failed handler reports its reason, and its output ends with the stack and the causes', async () => {
  const stop = new AbortController()
  let lastRequest = { message: '', output: '' }

  await perform({
    stop,
    greet({ log }) {
      log('Hello')
      stop.abort()
      // Node.js throws this if no address of a host accepts the connection.
      throw new AggregateError([new Error('refused ::1'), new Error('refused 127.0.0.1')])
    },
    async respond(request, response) {
      lastRequest = JSON.parse(await text(request))
      response.end(formatLease(60_000))
    },
  })

  is(lastRequest.message, 'refused ::1, refused 127.0.0.1')
  match(lastRequest.output, /^Hello\nAggregateError\n +at .*greet.*Caused by: Error: refused ::1/s)
})

test('if a handler and its disposal both fail, the run reports both errors', async () => {
  const stop = new AbortController()
  let lastRequest = { message: '', output: '' }

  await perform({
    stop,
    async greet() {
      await using _ = { [Symbol.asyncDispose]: () => Promise.reject(new Error('close failed')) }
      stop.abort()
      throw new Error('no paper')
    },
    async respond(request, response) {
      lastRequest = JSON.parse(await text(request))
      response.end(formatLease(60_000))
    },
  })

  is(lastRequest.message, 'no paper, close failed')
  match(lastRequest.output, /Error: no paper\n +at .*greet.*Error: close failed\n +at /s)
})

test('a handler that ignores its signal causes a warning, which is also in the output', async () => {
  const stop = new AbortController()
  const warnings: string[] = []
  let requests = 0
  let output = ''

  await perform({
    stop,
    greet: () => once(stop.signal, 'abort'),
    warn(message) {
      warnings.push(message)
      stop.abort()
    },
    async respond(request, response) {
      output += JSON.parse(await text(request)).output

      // Every renewal tells the worker that the run was stopped, which aborts the handler's signal.
      response.end(formatLease(600_000, ++requests > 1))
    },
  })

  match(output, /handler 'greet' .* run 1 .* signal/)
  equal(warnings, [output.trim()])
})

test('closing the client stops its work, and a handler must be a function', async () => {
  const client = new JobClient({ urls: ['http://127.0.0.1:1'] })
  match(`${await client.work({ greet: 5 as never }).catch(String)}`, 'handlers.greet must be a function')
  await Promise.all([client.work({ greet() {} }), client.close()])
})

test.run()
