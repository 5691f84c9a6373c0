// Sends the same random requests to a real etcd and our store, and compares all responses, errors and events.
//
// QUORATE_ETCD_REQUESTS sets the number of requests. After changing the requests, run with
// QUORATE_ETCD_RECORD=1 to record new responses for `npm test`.

import { readEtcdProtocol } from '@quorate/store/internal'
import protobuf, { type ReflectionObject } from 'protobufjs'
import { suite } from 'uvu'
import { equal, match, ok } from 'uvu/assert'
import { openGrpc } from '../support/etcd/interfaces.ts'
import { readEtcdDefinitions, startEtcd } from '../support/etcd/real-etcd.ts'
import { findMissing } from '../support/peers.ts'
import { countDifferences, playOurs, startOurs } from './differences.ts'
import { type Exchange, isFailure, play } from './play.ts'
import { recorded, writeRecording } from './recording.ts'

const tests = suite('the store against a real etcd')
const missing = findMissing('etcd', 'etcdSources')
if (missing !== null) console.log(`The differential test is skipped. ${missing}`)
const test = missing === null ? tests : tests.skip

const requests = Number(process.env['QUORATE_ETCD_REQUESTS'] ?? 3_000)
const requestsPerSeed = Math.min(requests, 5_000)

async function playTheirs(seed: number, count: number): Promise<Exchange[]> {
  await using etcd = await startEtcd()
  return await play(etcd.url, readEtcdDefinitions(), seed, count)
}

/** Returns the parts of a definition that affect the wire format or the gateway. */
function describe(definition: ReflectionObject): unknown {
  if (definition instanceof protobuf.Enum) return { ...definition.values }
  if (definition instanceof protobuf.Method) {
    return [
      definition.requestType,
      definition.responseType,
      definition.requestStream,
      definition.responseStream,
    ]
  }
  if (!(definition instanceof protobuf.Type)) return null

  const fields = definition.fieldsArray.map(({ id, name, type, repeated, partOf }) => [
    id,
    name,
    type,
    repeated,
    partOf?.name,
  ])

  return fields.sort(([a], [b]) => Number(a) - Number(b))
}

function* walk(definition: ReflectionObject): Iterable<ReflectionObject> {
  yield definition
  if (definition instanceof protobuf.Service) yield* definition.methodsArray
  if (definition instanceof protobuf.Namespace) for (const inner of definition.nestedArray) yield* walk(inner)
}

test("our messages and methods have the same names, numbers and types as etcd's", () => {
  const theirs = new Map(
    [...walk(readEtcdDefinitions())].map((definition) => [definition.fullName, describe(definition)]),
  )
  const ours = [...walk(readEtcdProtocol())].filter(({ fullName }) => !fullName.startsWith('.grpc'))

  ok(ours.length > 100)
  for (const definition of ours) {
    equal(describe(definition), theirs.get(definition.fullName), definition.fullName)
  }
})

test('random requests show only the known kinds of differences', async () => {
  if (process.env['QUORATE_ETCD_RECORD'] === '1') {
    writeRecording(await playTheirs(recorded.seed, recorded.count))
  }

  const counts: Record<string, number> = {}

  for (let seed = 1, compared = 0; compared < requests; seed++) {
    const [theirs, ours] = await Promise.all([
      playTheirs(seed, requestsPerSeed),
      playOurs(readEtcdDefinitions(), seed, requestsPerSeed),
    ])

    // etcd can crash if it compacts a revision that has changed one key several times.
    if (isFailure(theirs.at(-1)?.response)) {
      console.log(`With seed ${seed}, etcd has died at`, JSON.stringify(theirs.pop()))
    }

    ok(theirs.length > 0)

    compared += theirs.length
    for (const [kind, count] of Object.entries(countDifferences(theirs, ours))) {
      counts[kind] = (counts[kind] ?? 0) + count
    }

    console.log(`${compared} requests:`, counts)
  }
})

/** From https://etcd.io/docs/v3.5/op-guide/monitoring/, with the probes that kubeadm configures. */
const probes = [
  '/version',
  '/metrics',
  '/v2/keys',
  '/health',
  '/health?serializable=true',
  '/health?exclude=NOSPACE&serializable=true',
  '/health?exclude=CORRUPT&exclude=NOSPACE',
  '/livez',
  '/livez?verbose',
  '/livez?verbose&exclude=serializable_read',
  '/livez/serializable_read',
  '/readyz',
  '/readyz?verbose',
  '/readyz?exclude=data_corruption',
  '/readyz/linearizable_read?verbose',
  ...['data_corruption', 'serializable_read', 'linearizable_read'].map((name) => `/readyz/${name}`),
]

/** The node's own routes have different bodies than etcd's. */
const hasOwnBody = (path: string): boolean => /^\/(metrics|v2|readyz($|\?))/.test(path)

async function probe(url: string): Promise<unknown[]> {
  const results: unknown[] = []
  const client = openGrpc(url, readEtcdProtocol())

  for (const action of ['ACTIVATE', 'DEACTIVATE']) {
    await client.open('Maintenance/Alarm', { action, alarm: 'NOSPACE' }).next()

    for (const path of probes) {
      const response = await fetch(url + path)
      const body = (await response.text()).trim()
      results.push([action, path, response.status, hasOwnBody(path) ? null : body])
    }

    for (const service of ['', 'other']) results.push(await client.open('Health/Check', { service }).next())
  }

  client.close()
  return results
}

test('probes get the same responses, with and without an alarm', async () => {
  await using theirs = await startEtcd()
  await using ours = await startOurs()

  equal(await probe(ours.url), await probe(theirs.url))
})

test("each path in etcd's definitions responds under /v3 and /v3beta, or names the command to use instead", async () => {
  await using ours = await startOurs()
  const methods = [...walk(readEtcdDefinitions())].filter(
    (definition) => definition instanceof protobuf.Method,
  )

  const paths = methods.flatMap(
    ({ parsedOptions }) => JSON.stringify(parsedOptions).match(/\/v3\/[^"]+/g) ?? [],
  )
  ok(paths.length > 40)

  const unimplemented = new Set<string>()
  for (const path of paths.flatMap((v3Path) => [v3Path, v3Path.replace('v3', 'v3beta')])) {
    // Send invalid JSON, because some valid requests would wait forever.
    const response = await fetch(`${ours.url}${path}?pretty=true`, { method: 'POST', body: '{' })
    if (response.status === 501) unimplemented.add(path.split('/').slice(2, 4).join('/'))
    else match(await response.text(), 'must be JSON', path)
  }

  equal(
    [...unimplemented].filter((route) => !route.startsWith('auth/')),
    ['cluster/member', 'maintenance/transfer-leadership', 'maintenance/downgrade'],
  )
})

tests.run()
