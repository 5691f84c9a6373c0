// Sends the same random requests to a real etcd and to our store, and compares all answers, errors and
// events.
//
// QUORATE_ETCD_REQUESTS sets their number. After a change of the requests, QUORATE_ETCD_RECORD=1 records the
// answers for `npm test` again.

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

/** Returns the facts of a definition that reach the wire or the gateway. */
function describe(each: ReflectionObject): unknown {
  if (each instanceof protobuf.Enum) return { ...each.values }
  if (each instanceof protobuf.Method) {
    return [each.requestType, each.responseType, each.requestStream, each.responseStream]
  }

  if (!(each instanceof protobuf.Type)) return null
  const fields = each.fieldsArray.map(({ id, name, type, repeated, partOf }) => [
    id,
    name,
    type,
    repeated,
    partOf?.name,
  ])

  return fields.sort(([a], [b]) => Number(a) - Number(b))
}

function* walk(each: ReflectionObject): Iterable<ReflectionObject> {
  yield each
  if (each instanceof protobuf.Service) yield* each.methodsArray
  if (each instanceof protobuf.Namespace) for (const inner of each.nestedArray) yield* walk(inner)
}

test("our messages and methods have the names, numbers and types of etcd's", () => {
  const theirs = new Map([...walk(readEtcdDefinitions())].map((each) => [each.fullName, describe(each)]))

  const ours = [...walk(readEtcdProtocol())].filter(({ fullName }) => !fullName.startsWith('.grpc'))

  ok(ours.length > 100)
  for (const each of ours) equal(describe(each), theirs.get(each.fullName), each.fullName)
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

/** The node's own routes have other bodies. */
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

test("each path in etcd's definitions responds, also below /v3beta, or names the command to use instead", async () => {
  await using ours = await startOurs()
  const methods = [...walk(readEtcdDefinitions())].filter((each) => each instanceof protobuf.Method)

  const paths = methods.flatMap(
    ({ parsedOptions }) => JSON.stringify(parsedOptions).match(/\/v3\/[^"]+/g) ?? [],
  )
  ok(paths.length > 40)

  const missing = new Set<string>()
  for (const path of paths.flatMap((each) => [each, each.replace('v3', 'v3beta')])) {
    // Some valid requests would wait for ever.
    const response = await fetch(`${ours.url}${path}?pretty=true`, { method: 'POST', body: '{' })
    if (response.status === 501) missing.add(path.split('/').slice(2, 4).join('/'))
    else match(await response.text(), 'must be JSON', path)
  }

  equal(
    [...missing].filter((each) => !each.startsWith('auth/')),
    ['cluster/member', 'maintenance/transfer-leadership', 'maintenance/downgrade'],
  )
})

tests.run()
