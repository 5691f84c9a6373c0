// Checks a run of the store against the model in model.ts.
//
// There is no need to search for a linearization, because the revisions reveal the order in which the store
// applied the writes. We find each revision's *writer*, the operation that created it, and replay the writers
// on the model in that order. Every response and every watch must then agree with the model.

import { isDeepStrictEqual } from 'node:util'
import { type Model, type RecordedOperation, unknownOutput } from '@quorate/testkit'
import { violationInOrder } from '@quorate/testkit/internal/nemesis'
import {
  type Event,
  isProgressNotification,
  leasedPrefix,
  listEvents,
  type Request,
  type StoreResponse,
  Timeline,
  type WatchResponse,
} from './model.ts'

export interface StoreOperation {
  readonly client: string
  readonly request: Request
  readonly invokedAt: number

  /** `null` if there was no response, in which case a write may or may not have taken effect. */
  outcome: { readonly response: StoreResponse; readonly returnedAt: number } | null
}

/** One watch on one node. A watcher opens a new watch each time it resumes. */
export interface RecordedWatch {
  readonly name: string
  readonly prefix: string

  /** The first revision that the watch asked for. */
  readonly from: number

  readonly responses: WatchResponse[]
}

/** Evidence, from a response or a watch, that a request created a revision. */
interface ObservedWrite {
  readonly requestId: number
  readonly revision: number
}

/** The result of replaying all writers on the model. */
interface Replay {
  readonly timeline: Timeline
  readonly revisionByWriter: ReadonlyMap<StoreOperation, number>
}

/** A violation that makes further checks impossible. */
interface Failure {
  readonly violation: string
}

type ModelOperation = RecordedOperation<Request, StoreResponse>

/**
 * Returns a message for each violation.
 *
 * @param baseRevision the revision before the first operation, at which the store was empty
 */
export function checkStore(
  operations: readonly StoreOperation[],
  watches: readonly RecordedWatch[],
  baseRevision = 1,
): string[] {
  const writers = findWriters(operations, watches)
  if ('violation' in writers) return [writers.violation]

  const replay = replayWriters(writers, baseRevision)
  if ('violation' in replay) return [replay.violation]

  const responseViolation = checkResponses(operations, replay)
  const watchViolations = watches.map((watch) => checkWatch(watch, replay.timeline))
  return [responseViolation, ...watchViolations].filter((violation) => violation !== undefined)
}

/** Returns the writer of each revision. If a write got no response, only a watch can reveal its revision. */
function findWriters(
  operations: readonly StoreOperation[],
  watches: readonly RecordedWatch[],
): Map<number, StoreOperation> | Failure {
  const operationsById = new Map<number, StoreOperation>()
  for (const operation of operations) {
    if ('id' in operation.request) operationsById.set(operation.request.id, operation)
  }

  const observedWrites = [...listConfirmedWrites(operationsById), ...listWatchedWrites(watches)]
  const writers = new Map<number, StoreOperation>()

  for (const { requestId, revision } of observedWrites) {
    const writer = operationsById.get(requestId)
    if (writer === undefined) {
      return { violation: `Revision ${revision} has put ${requestId}, which no client has sent.` }
    }

    const other = writers.get(revision)
    if (other !== undefined && other !== writer) {
      return {
        violation: `Revision ${revision} comes from ${describeWriter(other)}, and from ${describeWriter(writer)}.`,
      }
    }

    writers.set(revision, writer)
  }
  return writers
}

function* listConfirmedWrites(operationsById: ReadonlyMap<number, StoreOperation>): Generator<ObservedWrite> {
  for (const [requestId, { outcome }] of operationsById) {
    if (outcome?.response.hasChanged) yield { requestId, revision: outcome.response.revision }
  }
}

/** Ignores a transaction's deletions, which carry no id. The transaction is recognized by its puts. */
function* listWatchedWrites(watches: readonly RecordedWatch[]): Generator<ObservedWrite> {
  const events = watches.flatMap(({ responses }) => listEvents(responses))

  for (const { key, revision, before, after } of events) {
    if (after !== null) {
      yield { requestId: after.value, revision: after.modRevision }
    } else if (before !== null && key.startsWith(leasedPrefix)) {
      // The expiry of a lease has the negated id of the put that created its key.
      yield { requestId: -before.value, revision }
    }
  }
}

function replayWriters(writers: ReadonlyMap<number, StoreOperation>, baseRevision: number): Replay | Failure {
  const timeline = new Timeline(baseRevision)
  const revisionByWriter = new Map<StoreOperation, number>()
  const sortedWriters = [...writers].sort(([a], [b]) => a - b)

  for (const [revision, writer] of sortedWriters) {
    const expectedRevision = timeline.lastRevision + 1
    if (revision !== expectedRevision) {
      return {
        violation: `No response or watch has shown revision ${expectedRevision}, although ${revision} exists.`,
      }
    }

    const earlierRevision = revisionByWriter.get(writer)
    if (earlierRevision !== undefined) {
      return {
        violation: `Revisions ${earlierRevision} and ${revision} both come from ${describeWriter(writer)}.`,
      }
    }

    const hasChanged = timeline.append(writer.request)
    if (!hasChanged) {
      return {
        violation: `Revision ${revision} comes from ${describeWriter(writer)}, whose comparison was false.`,
      }
    }

    revisionByWriter.set(writer, revision)
  }
  return { timeline, revisionByWriter }
}

function describeWriter({ client, request }: StoreOperation): string {
  return `${JSON.stringify(request)} of client ${client}`
}

/** Checks that the history is linearizable in the order of the revisions. */
function checkResponses(
  operations: readonly StoreOperation[],
  { timeline, revisionByWriter }: Replay,
): string | undefined {
  const model: Model<{ revision: number }, Request, StoreResponse> = {
    initial: { revision: timeline.baseRevision },
    step({ revision }, request, response) {
      const expected = timeline.respond(request, revision)
      return {
        ok: response === unknownOutput || isDeepStrictEqual(response, expected),
        state: { revision: expected.revision },
      }
    },
  }

  const ordered = orderByRevision(operations, revisionByWriter)
  return violationInOrder(ordered.map(toModelOperation), model)
}

/** Omits the operations that neither created a revision nor got a response. */
function orderByRevision(
  operations: readonly StoreOperation[],
  revisionByWriter: Replay['revisionByWriter'],
): StoreOperation[] {
  const entries: { position: number; operation: StoreOperation }[] = []

  for (const operation of operations) {
    const createdRevision = revisionByWriter.get(operation)
    if (createdRevision !== undefined) {
      entries.push({ position: createdRevision, operation })
    } else if (operation.outcome !== null) {
      // An operation that changed nothing belongs between the revision that it saw and the next one.
      entries.push({ position: operation.outcome.response.revision + 0.5, operation })
    }
  }

  entries.sort((a, b) => a.position - b.position || a.operation.invokedAt - b.operation.invokedAt)
  return entries.map(({ operation }) => operation)
}

function toModelOperation({ client, request, invokedAt, outcome }: StoreOperation): ModelOperation {
  const invocation = { client, input: request, invokedAt }
  if (outcome === null) return { ...invocation, output: unknownOutput }

  return { ...invocation, output: outcome.response, returnedAt: outcome.returnedAt }
}

/**
 * Returns the first violation of the guarantees in
 * https://etcd.io/docs/v3.5/learning/api_guarantees/#watch-apis.
 */
function checkWatch(
  { name, prefix, from, responses }: RecordedWatch,
  timeline: Timeline,
): string | undefined {
  const subject = `The watch of ${name} on '${prefix}' from revision ${from}`
  const expectedEvents = timeline.events.filter(
    ({ key, revision }) => revision >= from && key.startsWith(prefix),
  )
  let nextIndex = 0

  for (const response of responses) {
    if (isProgressNotification(response)) {
      const pending = expectedEvents[nextIndex]
      if (pending === undefined || pending.revision > response) continue

      return `${subject} has reported progress up to revision ${response}, before ${JSON.stringify(pending)}.`
    }

    for (const event of response) {
      const expected = expectedEvents[nextIndex]
      if (!isDeepStrictEqual(event, expected)) return `${subject} ${describeMismatch(event, expected)}.`
      nextIndex += 1
    }

    const nextRevision = expectedEvents[nextIndex]?.revision
    if (nextRevision === response.at(-1)?.revision) {
      return `${subject} has split revision ${nextRevision} into several responses.`
    }
  }
  return undefined
}

function describeMismatch(event: Event, expected: Event | undefined): string {
  const details = `it has reported ${JSON.stringify(event)} instead of ${JSON.stringify(expected ?? 'nothing')}`

  if (expected === undefined || event.revision < expected.revision) {
    return `has repeated an event, or made one up: ${details}`
  }
  if (event.revision > expected.revision || event.key !== expected.key) {
    return `has left out an event, or changed the order: ${details}`
  }
  if (!isDeepStrictEqual(event.after, expected.after)) {
    return `has a wrong value: ${details}`
  }
  return `has a wrong previous value: ${details}`
}
