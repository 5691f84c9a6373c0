// Implements the `call` object that an operation receives, whose public interface is documented in
// service/call.ts. Queries get a `ReadCall`. Commands get a `CommandCall`, which can also submit one command
// and tracks how far that command got.
//
// After every wait, the operation resumes in its client's turn, which is the time slice that the
// `FairScheduler` gives to that client.

import type { Identity, Page } from '@quorate/client'
import { type Caller, type Idempotency, QuorateError, Rejection } from '@quorate/core'
import { Scope } from '../../access/prefixes.ts'
import { callerOf } from '../../access/users.ts'
import { RequestError, ServiceBug } from '../../errors.ts'
import { type CommandWindow, weighBoundedCommand } from '../../overload/command-window.ts'
import {
  clientName,
  type FairScheduler,
  type Requester,
  throwIfDisconnected,
} from '../../overload/fair-scheduler.ts'
import { hasShare } from '../../overload/limits.ts'
import type { Call, QueryCall } from '../../service/call.ts'
import { fillPage, listAfter, type PageEntry, type PageInput } from '../../service/pages.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { type Progress, progressAfter, wrapEncodingError } from '../failures.ts'
import type { CallRequest, CheckedCall, Peer } from '../request.ts'
import type { Instance } from '../services.ts'
import { submitBlocking } from './blocking-command.ts'
import { guardRead } from './guarded-reads.ts'
import { reportIfSlow } from './slow-queries.ts'

export const versionSwitched = (): RequestError =>
  new RequestError(503, 'version-too-new', 'The group has just switched to another version. Ask again')

export class ReadCall implements QueryCall {
  readonly node: ServiceNode
  readonly context: unknown
  readonly identity: Identity
  readonly isStale: boolean

  /** Fires when the call must stop waiting. `null` if the operation never waits. */
  hold: AbortSignal | null = null

  protected readonly scheduler: FairScheduler
  protected hasSubmitted = false
  readonly #peer: Peer

  /** Name of the operation, for reports. */
  readonly #name: string

  constructor(
    { node, context, version: { machine } }: Instance,
    { peer, isStale }: CallRequest,
    name: string,
    scheduler: FairScheduler,
  ) {
    this.node = node
    this.context = context
    this.identity = peer.identity
    this.scheduler = scheduler
    this.#peer = peer
    this.#name = name

    // While the group runs an older version, only a linearizable read can tell whether its state has this
    // version's shape.
    const isRunningVersion = machine === undefined || machine.version === node.replica.version
    this.isStale = isStale && isRunningVersion && node.servesStaleReads
  }

  get caller(): Caller {
    return callerOf(this.identity)
  }

  get address(): string {
    return this.#peer.address
  }

  get credential(): string | null {
    return this.#peer.credential
  }

  get isClosed(): boolean {
    return this.#peer.isClosed
  }

  scope(kind: string): Scope {
    return new Scope(this.identity, kind)
  }

  /** Linearizable, unless the call is stale (C1.3). */
  async read<T>(select: (state: unknown) => T): Promise<Awaited<T>> {
    const timed = reportIfSlow(this.node, this.#name, select)
    if (this.isStale) return await this.schedule(() => timed(this.#readLocalState()))

    // After an `await` in the operation, the scheduler no longer knows the client.
    return await this.scheduler.runFor(this.#requester, () => this.node.read(timed))
  }

  page<Row, Item>(
    { cursor, limit }: PageInput,
    list: (state: unknown) => Iterable<PageEntry<Row>>,
    show: (row: Row, key: string, state: unknown) => Item | undefined = (row) => row as never,
  ): Promise<Page<Item>> {
    return this.read((state) => {
      const entries = listAfter(list(state), cursor, (row, key) => show(row, key, state))
      return this.node.runPausable(fillPage(entries, limit))
    })
  }

  until<T>(select: (state: unknown) => T, isDone: (value: T) => boolean): Promise<T> {
    const { hold, node } = this
    if (hold === null) throw new TypeError('An operation that uses until needs the option waits: true')

    const timed = reportIfSlow(node, this.#name, select)
    const guarded = guardRead(this.#name, (state) => void isDone(select(state)))
    const readDependencies = reportIfSlow(node, this.#name, guarded)

    // Unlike a loop with `await`, callbacks run within the client's turn and keep no old value alive.
    return new Promise((resolve, reject) => {
      // Empty unless the call is asleep, so that only the first of several wake-ups has an effect.
      const cleanups: (() => void)[] = []

      const sleep = (unsubscribe: () => void): void => {
        hold.addEventListener('abort', wake)
        cleanups.push(unsubscribe, node.defer(wake), () => hold.removeEventListener('abort', wake))
      }

      const wake = (): void => {
        if (cleanups.length === 0) return

        for (const cleanup of cleanups.splice(0)) cleanup()
        this.schedule(reevaluate).catch(reject)
      }

      const evaluate = (): void => {
        const { internals } = node.replica
        if (internals.isHalted && !this.isStale) throw internals.createHaltError()

        const value = timed(this.#readLocalState())
        if (isDone(value) || hold.aborted) {
          resolve(value)
        } else {
          const { wait } = node.waits.track(readDependencies, wake)
          sleep(wait.cancel)
        }
      }

      const reevaluate = (): void => {
        if (hold.aborted || node.replica.hasQuorum) {
          evaluate()
        } else {
          // Without a majority, the replica may be starting over and have no state to read.
          sleep(node.replica.on('quorum', wake))
        }
      }

      this.schedule(evaluate).catch(reject)
    })
  }

  /**
   * Runs a task in the client's turn.
   *
   * @throws {RequestError} `cancelled`
   */
  protected async schedule<T>(task: () => T): Promise<Awaited<T>> {
    return await this.scheduler.call(this.#peer.client, 'handle', () => {
      throwIfDisconnected(this.#requester)
      return task()
    })
  }

  /**
   * A call that has submitted its command keeps running if the client disconnects, because the operation may
   * have to complete the change (C1.6). It then runs under the client's bare name, which never closes.
   */
  get #requester(): Requester {
    return this.hasSubmitted ? clientName(this.#peer.client) : this.#peer.client
  }

  /** @throws {RequestError} `version-too-new` */
  #readLocalState(): unknown {
    if (this.node.isOutdated) throw versionSwitched()
    return this.node.state
  }
}

/**
 * Wraps a promise to detect whether anyone waits for it. The wrapper is a plain thenable, because `await`
 * would bypass the `then` method of a native promise.
 */
function detectAwait<T>(promise: Promise<T>, onAwait: () => void): Promise<T> {
  const markAwaited = (): Promise<T> => {
    onAwait()
    return promise
  }

  return {
    // biome-ignore lint/suspicious/noThenProperty: it stands for a promise.
    then: (resolve, reject) => markAwaited().then(resolve, reject),
    catch: (reject) => markAwaited().catch(reject),
    finally: (onSettled) => markAwaited().finally(onSettled),
    [Symbol.toStringTag]: 'Promise',
  }
}

/** Turns `call.submit.NAME(input)` into `call.submitCommand(NAME, input)`. */
const submitHandler: ProxyHandler<CommandCall> = {
  get(call, name) {
    // `await` looks up `then` on any object, which must not be mistaken for a command.
    if (typeof name === 'symbol' || name === 'then') return undefined
    return (input: unknown) => call.submitCommand(name, input)
  },
}

export class CommandCall extends ReadCall implements Call {
  readonly idempotencyKey: string | undefined
  progress: Progress = 'untouched'
  readonly #checked: CheckedCall | null
  readonly #idempotency: CallRequest['idempotency']
  readonly #window: CommandWindow
  readonly #sender: Peer

  /** The part of a slot in the window that the command takes. */
  readonly #weight: number

  #hasFailed = false

  /** The outcome of the submitted command, until the operation awaits it. */
  #unawaitedOutcome: Promise<unknown> | null = null

  /** @param checked `null` in a hand-written route */
  constructor(
    instance: Instance,
    request: CallRequest,
    checked: CheckedCall | null,
    scheduler: FairScheduler,
    window: CommandWindow,
  ) {
    super(instance, request, checked?.name ?? 'routes', scheduler)
    this.#checked = checked
    this.#window = window
    this.#sender = request.peer
    this.#weight = checked?.operation.boundedCost ? weighBoundedCommand(request.bodySize.bytes) : 1

    const { idempotency } = request
    this.idempotencyKey =
      idempotency?.sequence === undefined ? idempotency?.key : `${idempotency.sequence}${idempotency.key}`

    // The group need not remember the key of a command that is safe to repeat.
    this.#idempotency = checked?.operation.idempotent ? undefined : idempotency
  }

  get submit(): Call['submit'] {
    return new Proxy(this, submitHandler)
  }

  /**
   * Marks the call as failed and returns how far it got. Because the client is about to be told this, code
   * that is still running can no longer submit a command.
   */
  markFailed(): Progress {
    this.#hasFailed = true
    return this.progress
  }

  /** @throws {ServiceBug} `second-command` */
  submitCommand(name: string, input: unknown): Promise<unknown> {
    // With two commands, a retried call would get the stored outcome of the first but compute the second from
    // a newer state (C1.4).
    if (this.hasSubmitted) {
      throw new ServiceBug(
        500,
        'second-command',
        `The operation has tried to submit a second command, '${name}'`,
        new Error('Do all changes in one reducer'),
      )
    }
    this.hasSubmitted = true

    // One log entry can confirm hundreds of commands. The `encode` stage puts their responses ahead of the
    // client's new calls.
    const submitted = this.#submitWithRetries(name, input)
    const outcome = this.scheduler.after(this.#sender.client, 'encode', submitted, (result) => result)

    // If the operation forgets to `await`, an unhandled rejection must not let a client crash the process.
    outcome.catch(() => {})

    this.#unawaitedOutcome = outcome
    return detectAwait(outcome, () => {
      this.#unawaitedOutcome = null
    })
  }

  /**
   * Waits for the operation's result. If the operation did not await its command, this does, and fails if the
   * command fails.
   */
  async finish(returned: unknown): Promise<unknown> {
    const result = await returned
    if (this.#unawaitedOutcome !== null) await this.#unawaitedOutcome
    return result
  }

  /** Returns the key by which the group recognizes duplicates of this call's command, if the call has one. */
  identify(command: string, retryOn?: string): Idempotency | undefined {
    if (this.#idempotency === undefined) return undefined
    const { key, sequence, notAfterMs } = this.#idempotency

    // Compare the request as the client sent it, because a schema or the operation may add a different random
    // value to each copy (C1.5).
    const checked = this.#checked
    const fingerprint = checked === null ? undefined : [checked.name, command, checked.input.original]

    const isOperator = !hasShare(this.identity)
    return { client: this.identity.name, key, sequence, notAfterMs, fingerprint, retryOn, isOperator }
  }

  #submitWithRetries(name: string, input: unknown): Promise<unknown> {
    const checked = this.#checked
    if (checked?.operation.retry === undefined) return this.#submitOnce(name, input)

    return submitBlocking(this, {
      checked,
      retry: checked.operation.retry,
      // `retry` implies `waits`, so the dispatcher has set the signal.
      hold: this.hold as AbortSignal,
      submit: (retryOn) => this.#submitOnce(name, input, retryOn),
      schedule: (task) => this.schedule(task),
    })
  }

  async #submitOnce(name: string, input: unknown, retryOn?: string): Promise<unknown> {
    if (this.#hasFailed) throw new QuorateError('Aborted', 'The call has already failed')
    if (this.isClosed) throw new QuorateError('Aborted', 'The client has disconnected')

    const idempotency = this.identify(name, retryOn)
    const submit = (onApplied: (costMs: number) => void): Promise<unknown> =>
      this.node.submitCommand(name, input, { idempotency, caller: this.caller, isParsed: true, onApplied })

    // Set this up front, because the operation may fail without waiting for the command.
    this.progress = 'in-doubt'
    try {
      const result = await this.#window.run(this.#sender, this.node.qualify(name), submit, this.#weight)
      this.progress = 'applied'
      return result
    } catch (error) {
      this.progress = this.#progressAfterFailure(error, retryOn)
      throw wrapEncodingError(name, this.#checked === null ? input : this.#checked.input.original, error)
    }
  }

  #progressAfterFailure(error: unknown, retryOn: string | undefined): Progress {
    const progress = progressAfter(error)
    if (progress !== 'rejected') return progress

    // A rejection only applies to other copies of the call if the group remembers it. It does not for the
    // rejection that a blocking command waits out, or if it was never given the client's key.
    const willRetry = error instanceof Rejection && error.code === retryOn
    const isKeyWithheld = this.idempotencyKey !== undefined && this.#idempotency === undefined
    return willRetry || isKeyWithheld ? 'untouched' : 'rejected'
  }
}
