// Judges a run of the store. The revisions tell in which order the store has applied the changes. The model
// replays them in this order, and all answers and watches must agree with it.

import { isDeepStrictEqual } from 'node:util'
import { type Model, type RecordedOperation, unknownOutput } from '@quorate/testkit'
import { violationInOrder } from '@quorate/testkit/internal/nemesis'
import { type Event, leasedPrefix, type Request, type StoreResponse, Timeline } from './model.ts'

export interface Recorded {
  readonly client: string
  readonly request: Request
  readonly invokedAt: number
  /** `null` if there was no answer. A change may then have taken effect or not. */
  outcome: { readonly response: StoreResponse; readonly returnedAt: number } | null
}

/** One watch on one node. A watcher that resumes opens a new one. */
export interface RecordedWatch {
  readonly name: string
  readonly prefix: string
  /** First revision that it asks for. */
  readonly from: number
  /** Each answer has events, or is the revision of a notice of progress. */
  readonly responses: (readonly Event[] | number)[]
}

/**
 * Returns the violations, in sentences.
 *
 * @param first revision before the first operation, at which the store had no keys
 */
export function judge(
  operations: readonly Recorded[],
  watches: readonly RecordedWatch[],
  first = 1,
): string[] {
  const writers = findWriters(operations, watches)
  if (typeof writers === 'string') return [writers]
  const timeline = new Timeline(first)
  const revisions = new Map<Recorded, number>()
  for (const [revision, writer] of [...writers].sort(([a], [b]) => a - b)) {
    const name = describeWriter(writer)
    if (revision !== timeline.revision + 1) {
      return [
        `No answer and no watch has shown revision ${timeline.revision + 1}, although ${revision} exists.`,
      ]
    }
    if (revisions.has(writer)) {
      return [`Revisions ${revisions.get(writer)} and ${revision} both come from ${name}.`]
    }
    if (!timeline.append(writer.request)) {
      return [`Revision ${revision} comes from ${name}, whose comparison was false.`]
    }
    revisions.set(writer, revision)
  }
  const found = [
    judgeResponses(operations, revisions, timeline, first),
    ...watches.map((each) => judgeWatch(each, timeline)),
  ]
  return found.filter((violation) => violation !== undefined)
}

const describeWriter = ({ client, request }: Recorded): string =>
  `${JSON.stringify(request)} of client ${client}`

/** Returns the id of the request that has caused an event, as `value`. A transaction is known by its puts. */
const findCause = ({ key, revision, before, after }: Event) =>
  after ?? (before && key.startsWith(leasedPrefix) ? { value: -before.value, modRevision: revision } : [])

/**
 * Returns the request of each revision, or a violation. Only watches show the revisions of requests without
 * an answer.
 */
function findWriters(
  operations: readonly Recorded[],
  watches: readonly RecordedWatch[],
): Map<number, Recorded> | string {
  const byId = new Map(
    operations.flatMap((each) => ('id' in each.request ? [[each.request.id, each] as const] : [])),
  )
  const confirmed = [...byId].flatMap(([id, { outcome }]) =>
    outcome?.response.hasChanged ? [{ value: id, modRevision: outcome.response.revision }] : [],
  )
  const watched = watches.flatMap(({ responses }) =>
    responses.flatMap((response) => (typeof response === 'number' ? [] : response.flatMap(findCause))),
  )
  const writers = new Map<number, Recorded>()
  for (const { value, modRevision } of [...confirmed, ...watched]) {
    const writer = byId.get(value)
    if (writer === undefined) return `Revision ${modRevision} has put ${value}, which no client has sent.`
    const other = writers.get(modRevision) ?? writer
    if (other !== writer) {
      return `Revision ${modRevision} comes from ${describeWriter(other)}, and from ${describeWriter(writer)}.`
    }
    writers.set(modRevision, writer)
  }
  return writers
}

/**
 * Checks that the history is linearizable in the order of the revisions. The model's state is the revision.
 */
function judgeResponses(
  operations: readonly Recorded[],
  revisions: ReadonlyMap<Recorded, number>,
  timeline: Timeline,
  first: number,
): string | undefined {
  const placed = operations.flatMap((recorded) => {
    const { client, request: input, invokedAt, outcome } = recorded
    // A request without a change comes after the change whose revision is in its answer.
    const place = revisions.get(recorded) ?? (outcome && outcome.response.revision + 0.5)
    const end =
      outcome === null
        ? { output: unknownOutput }
        : { output: outcome.response, returnedAt: outcome.returnedAt }
    return place === null
      ? []
      : [
          {
            place,
            operation: { client, input, invokedAt, ...end } as RecordedOperation<Request, StoreResponse>,
          },
        ]
  })
  placed.sort((a, b) => a.place - b.place || a.operation.invokedAt - b.operation.invokedAt)
  const model: Model<{ revision: number }, Request, StoreResponse> = {
    initial: { revision: first },
    step({ revision }, request, response) {
      const expected = timeline.respond(request, revision)
      return {
        ok: response === unknownOutput || isDeepStrictEqual(response, expected),
        state: { revision: expected.revision },
      }
    },
  }
  return violationInOrder(
    placed.map(({ operation }) => operation),
    model,
  )
}

/**
 * Returns the first violation of the guarantees in
 * https://etcd.io/docs/v3.5/learning/api_guarantees/#watch-apis.
 */
function judgeWatch(
  { name, prefix, from, responses }: RecordedWatch,
  timeline: Timeline,
): string | undefined {
  const due = timeline.events.filter(({ key, revision }) => revision >= from && key.startsWith(prefix))
  const watch = `The watch of ${name} on '${prefix}' from revision ${from}`
  let count = 0
  for (const response of responses) {
    if (typeof response === 'number') {
      if ((due[count]?.revision ?? Number.POSITIVE_INFINITY) > response) continue
      return `${watch} has reported progress up to revision ${response}, before ${JSON.stringify(due[count])}.`
    }
    for (const event of response) {
      const expected = due[count++]
      if (isDeepStrictEqual(event, expected)) continue
      return `${watch} ${nameMistake(event, expected)}: it has reported ${JSON.stringify(event)} instead of ${JSON.stringify(expected ?? 'nothing')}.`
    }
    if (due[count]?.revision === response.at(-1)?.revision) {
      return `${watch} has split revision ${due[count]?.revision} into several answers.`
    }
  }
  return undefined
}

function nameMistake(event: Event, expected: Event | undefined): string {
  if (expected === undefined || event.revision < expected.revision) {
    return 'has repeated an event, or made one up'
  }
  if (event.revision > expected.revision || event.key !== expected.key) {
    return 'has left out an event, or changed the order'
  }
  return isDeepStrictEqual(event.after, expected.after) ? 'has a wrong previous value' : 'has a wrong value'
}
