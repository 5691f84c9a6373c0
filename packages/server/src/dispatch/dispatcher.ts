// The one path of a call: permission, parse, audit, limits, run, encode. Adapters decode a request, and send
// what comes back. They decide nothing. docs/internals/calls.md has the rules.

import type { Identity } from '@quorate/client'
import { plainJson } from '@quorate/client/internal'
import type { Replica } from '@quorate/core'
import { checkUnrestricted, Scope } from '../access/prefixes.ts'
import { checkRule } from '../access/rules.ts'
import type { UserSource } from '../access/users.ts'
import { isUser } from '../access/users.ts'
import type { RequestError } from '../errors.ts'
import type { CallMemory } from '../overload/call-memory.ts'
import { estimateInputBytes, reserveCall } from '../overload/call-sizes.ts'
import type { CommandWindow } from '../overload/command-window.ts'
import type { Call } from '../service/call.ts'
import type { AnyOperation } from '../service/operation.ts'
import type { Audit, AuditedRequest } from './audit.ts'
import { checkInputVersion, readInput } from './encoding/inputs.ts'
import { encodeResult } from './encoding/results.ts'
import type { Failures } from './failures.ts'
import { blameQuery } from './failures.ts'
import type { StreamOptions } from './open-calls/event-streams.ts'
import { holdPoll, type PollOptions } from './open-calls/polls.ts'
import type { CallRequest, CallResult, CheckedCall, Peer } from './request.ts'
import { CommandCall, ReadCall, versionSwitched } from './run/call.ts'
import type { Instance, OpenService, Target } from './services.ts'
import { auditRuleOf, findOperation, findRunning, listTargets, ruleOf } from './services.ts'
import { openWatch } from './watches/open-watch.ts'

export interface DispatcherOptions extends StreamOptions, Pick<PollOptions, 'limits'> {
  readonly replica: Replica
  readonly audit: Audit
  readonly memory: CallMemory
  readonly failures: Failures
  readonly window: CommandWindow
}

export class Dispatcher {
  readonly services: readonly OpenService[]
  /** By path. */
  readonly targets: ReadonlyMap<string, Target>
  readonly #options: DispatcherOptions

  constructor(services: readonly OpenService[], options: DispatcherOptions) {
    this.services = services
    this.targets = new Map(services.flatMap(listTargets).map((target) => [target.path, target]))
    this.#options = options
  }

  /** Returns the sources of the users who may call a target, or else those of all services. */
  findUserSources(target?: Target): UserSource[] {
    const services = target === undefined || target.newest.admitsAllUsers ? this.services : [target.service]
    return services.flatMap((service) => findRunning(service, this.#options.replica).users ?? [])
  }

  /** Returns whether an identity is a user of another service, or of another version. */
  #isForeignUser(target: Target, identity: Identity): boolean {
    return isUser(identity) && !this.findUserSources(target).includes(identity.source)
  }

  /**
   * Checks a call (C1.1), and returns the function that runs it. Call both in the client's turn. The function
   * of a query may be called again, if its first result had to be dropped.
   *
   * @param decode reads the request. It runs only for a client whom some version admits, and its errors are
   * audited
   * @throws {RequestError} from both, for every kind of failure
   */
  prepare(target: Target, peer: Peer, decode: () => CallRequest): () => Promise<CallResult> {
    const { audit, failures } = this.#options
    const describe = (): AuditedRequest => ({
      identity: peer.identity,
      from: peer.address,
      method: 'POST',
      url: target.path,
    })
    const trail = audit.follow(describe, target.audit)
    try {
      checkRule(peer.identity, target.rule)
      const request = decode()
      const call = this.#check(target, request)
      if (target.audit === null) return () => this.#run(call)
      trail.start(auditRuleOf(call.operation), () => plainJson.encode(call.input.given))
      return () => {
        const result = this.#run(call)
        result.then(
          () => trail.end(200),
          ({ status }: RequestError) => trail.end(status),
        )
        return result
      }
    } catch (error) {
      const failure = failures.describe(error)
      trail.end(failure.status)
      throw failure
    }
  }

  /**
   * Runs the code of a hand-written route as that of a command, with its idempotency key and its outcome.
   *
   * @throws {RequestError} for every kind of failure
   */
  async runCode<Result>(
    instance: Instance,
    request: CallRequest,
    code: (call: Call) => Result,
  ): Promise<Awaited<Result>> {
    const { memory, failures, scheduler, window } = this.#options
    const call = new CommandCall(instance, request, null, scheduler, window)
    let release: (() => void) | null = null
    try {
      release = reserveCall(memory, request.peer, estimateInputBytes(request.bodySize), false)
      return (await call.finish(code(call))) as Awaited<Result>
    } catch (error) {
      throw failures.describe(error, { statuses: instance.version.statuses, progress: call.fail() })
    } finally {
      release?.()
    }
  }

  /** Checks a call against the version that the group runs (C1.2). */
  #check(target: Target, request: CallRequest): CheckedCall {
    const { identity } = request.peer
    const { name } = target
    const instance = findRunning(target.service, this.#options.replica)
    const operation = findOperation(target, instance)
    // The adapter has asked the right service, so the group has switched since.
    if (this.#isForeignUser(target, identity)) throw versionSwitched()
    checkRule(identity, ruleOf(operation))
    checkInputVersion(request, name, operation, target.newest)
    const input = readInput(request, name, operation)
    checkNames(identity, operation, input.parsed)
    return { instance, operation, name, request, input }
  }

  async #run(checked: CheckedCall): Promise<CallResult> {
    const { memory, failures, scheduler, window } = this.#options
    const { instance, operation, name, request, input } = checked
    const isCommand = operation.kind === 'commands'
    const command = isCommand ? new CommandCall(instance, request, checked, scheduler, window) : null
    const waits = request.holdMs > 0 || operation.kind === 'watches'
    let release: (() => void) | null = null
    try {
      release = reserveCall(memory, request.peer, estimateInputBytes(request.bodySize), waits)
      if (operation.kind === 'watches') return await openWatch({ ...checked, operation }, this.#options)
      const call = command ?? new ReadCall(instance, request, name, scheduler)
      const run = (hold: AbortSignal | null): unknown => {
        call.hold = hold
        const returned = operation.run(input.parsed, call as CommandCall)
        return command === null ? returned : command.finish(returned)
      }
      const value = await (operation.waits
        ? holdPoll(this.#options, request.peer, isCommand, limitHold(checked), run)
        : run(null))
      // Code that has returned may have changed anything, even without `submit`.
      if (command !== null) command.progress = 'applied'
      return await scheduler.call(request.peer.client, 'encode', () => encodeResult(checked, value))
    } catch (error) {
      const facts = { statuses: instance.version.statuses, codec: request.codec, progress: command?.fail() }
      throw failures.describe(isCommand ? error : blameQuery(name, error), facts)
    } finally {
      release?.()
    }
  }
}

/** Checks the names in an input as the machine will see them: a schema may change them (C1.1). */
function checkNames(identity: Identity, { names }: AnyOperation, input: unknown): void {
  if (identity.prefixes === null || typeof names !== 'function') return
  const byKind = names(input)
  // Code often takes an empty filter for no filter.
  if (Object.values(byKind).flat().length === 0) checkUnrestricted(identity, 'A request without any name')
  for (const [kind, found] of Object.entries(byKind)) {
    for (const each of [found].flat()) new Scope(identity, kind).check(each ?? '')
  }
}

/** A command stops waiting while the group would still accept it (C1.7). */
function limitHold({ request: { holdMs, idempotency }, instance: { node } }: CheckedCall): number {
  if (holdMs === 0 || idempotency?.notAfterMs === undefined) return holdMs
  const leftMs = idempotency.notAfterMs - node.replica.status.nowMs - commitMs
  return Math.max(0, Math.min(holdMs, leftMs))
}

/** Time that the last submission of a waiting command gets to reach the log. */
const commitMs = 2_000
