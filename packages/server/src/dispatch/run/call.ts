// The calls that the code of queries and commands gets. service/call.ts describes them.

import type { Identity, Page } from '@quorate/client'
import type { Caller, Idempotency } from '@quorate/core'
import { QuorateError, Rejection } from '@quorate/core'
import { Scope } from '../../access/prefixes.ts'
import { callerOf } from '../../access/users.ts'
import { RequestError, ServiceBug } from '../../errors.ts'
import type { CommandWindow } from '../../overload/command-window.ts'
import { clientName, type FairScheduler, type Requester, stopIfLeft } from '../../overload/fair-scheduler.ts'
import { hasShare } from '../../overload/limits.ts'
import type { Call, QueryCall } from '../../service/call.ts'
import type { AnyOperation } from '../../service/operation.ts'
import type { PageEntry, PageInput } from '../../service/pages.ts'
import { fillPage, listAfter } from '../../service/pages.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { checkSynchronous } from '../../service/shorthand.ts'
import { type Progress, progressAfter } from '../failures.ts'
import type { CallRequest, CheckedCall, Peer } from '../request.ts'
import type { Instance } from '../services.ts'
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
    // While the group runs an older version, only a read can tell whether its state has this version's shape.
    const isRunningVersion = machine === undefined || machine.version === node.replica.version
    this.isStale = isStale && isRunningVersion && !node.isBlank
    this.#peer = peer
    this.scheduler = scheduler
    this.#name = name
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
    if (this.isStale) return await this.schedule(() => timed(this.#state))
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
      return fillPage(this.node.yielding(entries), limit)
    })
  }

  until<T>(select: (state: unknown) => T, isDone: (value: T) => boolean): Promise<T> {
    const { hold, node } = this
    if (hold === null) throw new TypeError('An operation that uses until needs the option waits: true')
    const timed = reportIfSlow(node, this.#name, select)
    const tracked = reportIfSlow(
      node,
      this.#name,
      guardRead(this.#name, (state) => void isDone(select(state))),
    )
    // Unlike a loop with `await`, callbacks run within the client's turn, and keep no old value alive.
    return new Promise((resolve, reject) => {
      const ends: (() => void)[] = []
      const wake = (): void => {
        if (ends.length === 0) return
        for (const end of ends.splice(0)) end()
        this.schedule(lookAgain).catch(reject)
      }
      const sleep = (cancel: () => void): void => {
        hold.addEventListener('abort', wake)
        ends.push(cancel, node.defer(wake), () => hold.removeEventListener('abort', wake))
      }
      const look = (): void => {
        const value = timed(this.#state)
        if (isDone(value) || hold.aborted) resolve(value)
        else sleep(node.waits.track(tracked, wake).wait.cancel)
      }
      // Without a majority, the replica may be starting over, and then has no state.
      const lookAgain = (): void =>
        hold.aborted || node.replica.hasQuorum ? look() : sleep(node.replica.on('quorum', wake))
      this.schedule(look).catch(reject)
    })
  }

  /** Runs a task in the client's turn. @throws {RequestError} `cancelled` */
  protected async schedule<T>(task: () => T): Promise<Awaited<T>> {
    return await this.scheduler.call(this.#peer.client, 'handle', () => {
      stopIfLeft(this.#requester)
      return task()
    })
  }

  /**
   * After its command, a call continues even without its client, because its code may have to complete the
   * change (C1.6).
   */
  get #requester(): Requester {
    return this.hasSubmitted ? clientName(this.#peer.client) : this.#peer.client
  }

  get #state(): unknown {
    if (this.node.isOutdated) throw versionSwitched()
    return this.node.state
  }
}

type Retry = NonNullable<AnyOperation['retry']>

/** For each node, settles when the retries that are due so far have their outcomes. */
const lastRetries = new WeakMap<ServiceNode, Promise<unknown>>()

/** Lets a waiting function depend on the whole state. */
const readAll = (state: unknown): unknown => Object.keys(Object(state))

/** Returns a promise that tells when somebody awaits it. `await` would bypass the `then` of a native one. */
function observe<T>(promise: Promise<T>, onAwait: () => void): Promise<T> {
  const use = (): Promise<T> => {
    onAwait()
    return promise
  }
  return {
    // biome-ignore lint/suspicious/noThenProperty: it stands for a promise.
    then: (resolve, reject) => use().then(resolve, reject),
    catch: (reject) => use().catch(reject),
    finally: (end) => use().finally(end),
    [Symbol.toStringTag]: 'Promise',
  }
}

const submitters: ProxyHandler<CommandCall> = {
  // `await` looks up `then` on any object.
  get: (call, name) =>
    typeof name === 'symbol' || name === 'then'
      ? undefined
      : (input: unknown) => call.submitCommand(name, input),
}

export class CommandCall extends ReadCall implements Call {
  readonly idempotencyKey: string | undefined
  progress: Progress = 'untouched'
  readonly #checked: CheckedCall | null
  readonly #idempotency: CallRequest['idempotency']
  readonly #window: CommandWindow
  readonly #sender: Peer
  #hasFailed = false
  /** The command's outcome, as long as the operation's code has not asked for it. */
  #ignored: Promise<unknown> | null = null

  /** @param checked `null` in a hand-written route */
  constructor(
    instance: Instance,
    request: CallRequest,
    checked: CheckedCall | null,
    scheduler: FairScheduler,
    window: CommandWindow,
  ) {
    super(instance, request, checked?.name ?? 'routes', scheduler)
    const given = request.idempotency
    this.idempotencyKey = given?.sequence === undefined ? given?.key : `${given.sequence}${given.key}`
    this.#checked = checked
    this.#window = window
    this.#sender = request.peer
    this.#idempotency = checked?.operation.idempotent ? undefined : request.idempotency
  }

  get submit(): Call['submit'] {
    return new Proxy(this, submitters)
  }

  /**
   * Returns how far a call has got that has failed. Its client is told so, and code that still runs must not
   * change it.
   */
  fail(): Progress {
    this.#hasFailed = true
    return this.progress
  }

  /** @throws {ServiceBug} `second-command` */
  submitCommand(name: string, input: unknown): Promise<unknown> {
    // A retry of the call would get the first command's old outcome, but would compute the second from the
    // new state (C1.4).
    if (this.hasSubmitted) {
      throw new ServiceBug(
        500,
        'second-command',
        `The operation has tried to submit a second command, '${name}'`,
        new Error('Do all changes in one reducer'),
      )
    }
    this.hasSubmitted = true
    const retry = this.#checked?.operation.retry
    const submitted =
      retry === undefined
        ? this.#submit(name, input)
        : this.#submitWhenAllowed(retry, (retryOn) => this.#submit(name, input, retryOn))
    // One log entry can confirm hundreds of commands. Their responses go before the client's new calls.
    const outcome = this.scheduler.after(this.#sender.client, 'encode', submitted, (result) => result)
    this.#ignored = outcome
    // Otherwise, a missing `await` would let a client end the process with an unhandled rejection.
    outcome.catch(() => {})
    return observe(outcome, () => {
      this.#ignored = null
    })
  }

  /**
   * Returns the result of the operation's code. If that has not awaited its command, the call shares its
   * outcome.
   */
  async finish(returned: unknown): Promise<unknown> {
    const result = await returned
    if (this.#ignored !== null) await this.#ignored
    return result
  }

  /**
   * Returns the key by which the group recognizes the copies of this call's command; `undefined` if the call
   * has none.
   */
  identify(command: string, retryOn?: string): Idempotency | undefined {
    const checked = this.#checked
    return (
      this.#idempotency && {
        client: this.identity.name,
        key: this.#idempotency.key,
        sequence: this.#idempotency.sequence,
        notAfterMs: this.#idempotency.notAfterMs,
        // The request as the client sent it: a schema or the code may add another random value to each copy
        // (C1.5).
        fingerprint: checked === null ? undefined : [checked.name, command, checked.input.given],
        retryOn,
        isOperator: !hasShare(this.identity),
      }
    )
  }

  async #submit(name: string, input: unknown, retryOn?: string): Promise<unknown> {
    if (this.#hasFailed) throw new QuorateError('Aborted', 'The call has already failed')
    if (this.isClosed) throw new QuorateError('Aborted', 'The client has disconnected')
    const idempotency = this.identify(name, retryOn)
    // The code of the operation may fail without awaiting this command.
    this.progress = 'in-doubt'
    try {
      const result = await this.#window.run(this.#sender, this.node.qualify(name), (onApplied) =>
        this.node.submitCommand(name, input, { idempotency, caller: this.caller, isParsed: true, onApplied }),
      )
      this.progress = 'applied'
      return result
    } catch (error) {
      // The group does not remember the rejection that a blocking command waits out.
      const isRemembered = !(error instanceof Rejection && error.code === retryOn)
      const progress = progressAfter(error)
      const isForAll = isRemembered && (idempotency !== undefined || this.idempotencyKey === undefined)
      this.progress = progress === 'rejected' && !isForAll ? 'untouched' : progress
      throw error
    }
  }

  /**
   * All attempts share one idempotency key, and the group remembers the rejection only of the last one
   * (R10.8). So a client that retries gets an earlier success immediately, and no copy succeeds after the
   * client was told otherwise.
   */
  async #submitWhenAllowed(
    { on, when }: Retry,
    submit: (retryOn?: string) => Promise<unknown>,
  ): Promise<unknown> {
    const { node, caller } = this
    const { name, input } = this.#checked as CheckedCall
    const hold = this.hold as AbortSignal
    const { history } = node.replica
    let triedIndex = -1
    const isDue = (state: unknown): boolean => {
      if (!checkSynchronous(name, when(state, input.parsed, caller))) return false
      // If `when` disagrees with the reducer, the same state must not cause attempts without end.
      readAll(state)
      return history.at(triedIndex) !== node.state
    }
    const attempt = async (): Promise<{ readonly result: unknown } | null> => {
      triedIndex = history.last
      try {
        return { result: await submit(on) }
      } catch (error) {
        if (error instanceof Rejection && error.code === on) return null
        throw error
      }
    }
    let success = hold.aborted ? null : await attempt()
    while (success === null && !hold.aborted) {
      await this.until(isDue, Boolean)
      if (hold.aborted) break
      // The waiting calls take turns. Otherwise, one new task would cost a command for each idle worker.
      const turn = (lastRetries.get(node) ?? Promise.resolve()).then(() =>
        this.schedule(() => (!hold.aborted && isDue(node.state) ? attempt() : null)),
      )
      lastRetries.set(node, Promise.allSettled([turn]))
      success = await turn
    }
    if (success !== null) return success.result
    return submit()
  }
}
