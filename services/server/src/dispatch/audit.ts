// The audit log records who changed what, in the service's log. All protocols of a node share one `Audit`.
//
// An action is an audited request that has passed all checks. It gets one line before it runs and another
// with its status. These lines are never dropped: if a client exceeds its limit, its next action is rejected
// instead. Requests that fail the checks get a single line, and are omitted beyond a limit.

import type { Identity } from '@quorate/client'
import type { Role } from '../access/rules.ts'
import { isUser } from '../access/users.ts'
import { RequestError } from '../errors.ts'
import { hasShare } from '../overload/limits.ts'
import { type Log, MinuteSums } from '../overload/log-limits.ts'

/** Writes an audit line without a rate limit. Use only for events that unprivileged clients cannot cause. */
export const writeAudit = (log: Log, identity: string, text: string, facts: object): void =>
  log.info({ audit: { identity, ...facts } }, `Audit: '${identity}' ${text}`)

/** A request as the audit shows it. */
export interface AuditedRequest {
  readonly identity: Identity

  /** IP address of the client, or `socket`. */
  readonly from: string

  /** HTTP method, or `gRPC`. */
  readonly method: string

  readonly url: string
}

/** Maximum number of rejected requests that are logged per identity and minute. */
export const rejectionsMax = 10

/** Bytes that the actions of one identity may log in a minute. Operators without prefixes have no limit. */
export const actionBytesMax = 1_000_000

/** With these limits, a line stays below 48 kB. The journal splits longer lines, which breaks their JSON. */
export const urlLengthMax = 1_000
const fieldLengthMax = 2_000

/** Approximate size of the fields that every line has, such as its time. */
const lineOverheadBytes = 200

/** Writes the audit lines of one call. */
export interface AuditTrail {
  /**
   * Logs an action before it runs, so that it leaves a trace even if the process dies.
   *
   * @param rule the rule for this particular call, which may depend on its input or on the running version
   * @param facts additional fields for the line, already filtered with `pick`
   * @throws {RequestError} `too-many-actions`, in which case the action must not run
   */
  start(rule: AuditRule | null, readInput: () => unknown, facts?: object): void

  /** Logs the HTTP status of the action. Without `start`, it logs a rejection. Further calls do nothing. */
  end(status: number): void
}

const noTrail: AuditTrail = { start() {}, end() {} }

export class Audit {
  readonly #log: Log | null
  readonly #rejections = new MinuteSums()
  readonly #actionBytes = new MinuteSums()

  constructor(log: Log | null) {
    this.#log = log
  }

  /**
   * Returns the audit trail for one call.
   *
   * @param describe called lazily, so that calls without a rule cost nothing
   * @param rule `null` if calls of this kind are never audited
   */
  follow(describe: () => AuditedRequest, rule: AuditRule | null): AuditTrail {
    if (rule === null) return noTrail

    // The last line counts as a rejection until `start` succeeds. `null` means that no further line is due.
    let logEnd: ((status: number) => void) | null = (status) => {
      const request = describe()
      if (isAudited(rule, request.identity)) this.#logRejection(request, status)
    }

    return {
      start: (callRule, readInput, facts) => {
        const request = describe()
        if (isAudited(callRule, request.identity)) {
          const body = pick(readInput(), callRule.fields)
          logEnd = this.#startAction(request, { ...facts, body })
        } else {
          logEnd = null
        }
      },

      end(status) {
        logEnd?.(status)
        logEnd = null
      },
    }
  }

  /** Logs the start of an action, and returns the function that logs its status. */
  #startAction(request: AuditedRequest, facts: object): (status: number) => void {
    const { name } = request.identity
    const isLimited = hasShare(request.identity)
    if (isLimited && this.#actionBytes.get(name) >= actionBytesMax) {
      const message = `'${name}' has added ${actionBytesMax} bytes to the audit of this node within a minute. Retry in a minute`
      throw new RequestError(429, 'too-many-actions', message, { headers: { 'retry-after': '60' } })
    }

    this.#actionBytes.add(name, this.#write(request, 'requests', facts))
    return (status) => void this.#actionBytes.add(name, this.#writeStatus(request, status))
  }

  #logRejection(request: AuditedRequest, status: number): void {
    // A service can have any number of users, so they share one limit.
    const name = isUser(request.identity) ? 'user:*' : request.identity.name
    const count = this.#rejections.add(name, 1)

    if (count <= rejectionsMax) this.#writeStatus(request, status)
    if (count === rejectionsMax + 1 && this.#log !== null) {
      writeAudit(this.#log, name, 'has further rejected requests, which are omitted for up to a minute', {
        omitted: 'rejections',
      })
    }
  }

  #writeStatus(request: AuditedRequest, status: number): number {
    return this.#write(request, `gets the status ${status} for`, { status })
  }

  /** Writes one line, and returns its approximate size in bytes. */
  #write({ identity, from, method, url: fullUrl }: AuditedRequest, verb: string, extraFacts: object): number {
    if (this.#log === null) return 0

    const url = fullUrl.slice(0, urlLengthMax)
    const text = `${verb} ${method} ${url}`
    const facts = { from, method, url, ...extraFacts }
    writeAudit(this.#log, identity.name, text, facts)

    return lineOverheadBytes + Buffer.byteLength(JSON.stringify([text, facts]))
  }
}

/** How an operation or a route is audited. */
export interface AuditRule {
  /** Fields of the input that the log may show. */
  readonly fields: readonly string[]

  /**
   * If false, only operators are audited, because other roles may call the operation constantly and would
   * flood the log.
   */
  readonly isPrivileged: boolean
}

/**
 * Returns the audit rule for an operation or a route, or `null` if it is not audited. Changes that need the
 * role `operator` are audited even without `fields`.
 */
export function findAuditRule(
  role: Role | null,
  access: 'read' | 'change',
  fields?: readonly string[],
): AuditRule | null {
  const isOperatorChange = access === 'change' && role === 'operator'
  if (fields === undefined && !isOperatorChange) return null

  return { fields: fields ?? [], isPrivileged: role === 'operator' || role === 'fencer' }
}

const isAudited = (rule: AuditRule | null, { role }: Identity): rule is AuditRule =>
  rule !== null && (rule.isPrivileged || role === 'operator')

/**
 * Picks fields for the audit log by their dotted paths, and truncates long values. Returns `undefined` if the
 * body has none of them.
 */
export function pick(body: unknown, fields: readonly string[]): object | undefined {
  const picked = new Map<string, unknown>()

  for (const field of fields) {
    const value = field.split('.').reduce((parent, key) => Reflect.get(Object(parent), key), body)
    const json = JSON.stringify(value) as string | undefined
    if (json === undefined) continue

    const isTooLong = json.length > fieldLengthMax
    picked.set(field, isTooLong ? { length: json.length, start: json.slice(0, fieldLengthMax) } : value)
  }

  return picked.size === 0 ? undefined : Object.fromEntries(picked)
}
