// Sends the same random requests to a real etcd and to our store, and compares all answers, errors and events.
//
// QUORATE_ETCD_REQUESTS sets their number. After a change of the requests, QUORATE_ETCD_RECORD=1 records the answers for
// `npm test` again.

import { readEtcdProtocol } from '@quorate/store'
import protobuf, { type ReflectionObject } from 'protobufjs'
import { suite } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { findMissing } from '../support/peers.ts'
import { countDifferences, playOurs } from './differences.ts'
import { type Exchange, isFailure, play } from './play.ts'
import { readEtcdDefinitions, startEtcd } from './real-etcd.ts'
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
  if (each instanceof protobuf.Method)
    return [each.requestType, each.responseType, each.requestStream, each.responseStream]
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
  const ours = [...walk(readEtcdProtocol())]
  ok(ours.length > 100)
  for (const each of ours) equal(describe(each), theirs.get(each.fullName), each.fullName)
})

test('random requests show only the known kinds of differences', async () => {
  if (process.env['QUORATE_ETCD_RECORD'] === '1')
    writeRecording(await playTheirs(recorded.seed, recorded.count))
  const counts: Record<string, number> = {}
  for (let seed = 1, compared = 0; compared < requests; seed++) {
    const [theirs, ours] = await Promise.all([
      playTheirs(seed, requestsPerSeed),
      playOurs(readEtcdDefinitions(), seed, requestsPerSeed),
    ])
    // etcd can crash if it compacts a revision that has changed one key several times.
    if (isFailure(theirs.at(-1)?.answer))
      console.log(`With seed ${seed}, etcd has died at`, JSON.stringify(theirs.pop()))
    ok(theirs.length > 0)
    compared += theirs.length
    for (const [kind, count] of Object.entries(countDifferences(theirs, ours)))
      counts[kind] = (counts[kind] ?? 0) + count
    console.log(`${compared} requests:`, counts)
  }
})

tests.run()
