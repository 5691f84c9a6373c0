// The audit: lines in the service's log that say who changed what. All protocols of a node share one `Audit`.
//
// No limit drops a line of an action that runs. A request that is over the limit is rejected instead.

import type { Identity } from '@quorate/client'
import type { Role } from '../access/rules.ts'
import { isUser } from '../access/users.ts'
import { RequestError } from '../errors.ts'
import type { Log } from '../overload/log-limits.ts'
import { MinuteSums } from '../overload/log-limits.ts'

/** Writes a line of the audit, without any limit. Use it only for events that no weak client can cause. */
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

/**
 * Maximum number of requests of one identity that are logged in a minute, if they are rejected before their
 * action.
 */
export const rejectionsMax = 10

/** Bytes that the actions of one identity may log in a minute. Operators without prefixes have no limit. */
export const actionBytesMax = 1_000_000

/** With these limits, a line stays below 48 kB. The journal splits longer lines, which breaks their JSON. */
export const urlLengthMax = 1_000
const fieldLengthMax = 2_000

/** Approximate size of the fields that every line has, such as its time. */
const lineBytes = 200

/** The lines of one call. */
export interface AuditTrail {
  /**
   * Logs an action that has passed all checks, before it runs. So it leaves a trace even if the process dies.
   *
   * @param rule that of this very call, which may depend on its input or on the running version
   * @param facts further fields of the line, whose values have passed `pick`
   * @throws {RequestError} `too-many-actions`. The action must not run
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
   * Returns the audit of one call. All protocols write their lines through it.
   *
   * @param describe called only for a line
   * @param rule `null` if no such call is audited
   */
  follow(describe: () => AuditedRequest, rule: AuditRule | null): AuditTrail {
    if (rule === null) return noTrail
    let finish: ((status: number) => void) | null = (status) => {
      const request = describe()
      if (isAudited(rule, request.identity)) this.#reject(request, status)
    }
    return {
      start: (own, readInput, facts) => {
        const request = describe()
        finish = isAudited(own, request.identity)
          ? this.#start(request, { ...facts, body: pick(readInput(), own.fields) })
          : null
      },
      end(status) {
        finish?.(status)
        finish = null
      },
    }
  }

  /** Returns the function that logs the status of the action. */
  #start(request: AuditedRequest, facts: object): (status: number) => void {
    const { name, role, prefixes } = request.identity
    const isLimited = role !== 'operator' || prefixes !== null
    if (isLimited && this.#actionBytes.add(name, 0) >= actionBytesMax) {
      const message = `'${name}' has added ${actionBytesMax} bytes to the audit of this node within a minute. Retry in a minute`
      throw new RequestError(429, 'too-many-actions', message, { headers: { 'retry-after': '60' } })
    }
    this.#actionBytes.add(name, this.#write(request, 'requests', facts))
    return (status) => void this.#actionBytes.add(name, this.#writeStatus(request, status))
  }

  /** Logs a request that was rejected before its action. */
  #reject(request: AuditedRequest, status: number): void {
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

  /** Returns the approximate size of the line in bytes. */
  #write({ identity, from, method, url: whole }: AuditedRequest, verb: string, more: object): number {
    if (this.#log === null) return 0
    const url = whole.slice(0, urlLengthMax)
    const text = `${verb} ${method} ${url}`
    const facts = { from, method, url, ...more }
    writeAudit(this.#log, identity.name, text, facts)
    return lineBytes + Buffer.byteLength(JSON.stringify([text, facts]))
  }
}

/** How an operation or a route is audited. */
export interface AuditRule {
  /** Fields of the input that the log may show. */
  readonly fields: readonly string[]
  /**
   * False if only operators are audited. Other roles may then call it all the time, and would fill the log.
   */
  readonly isPrivileged: boolean
}

/** Changes that need the role `operator` are audited even without `fields`. Returns `null` if nothing is. */
export function findAuditRule(
  role: Role | null,
  isChange: boolean,
  fields?: readonly string[],
): AuditRule | null {
  if (fields === undefined && !(isChange && role === 'operator')) return null
  return { fields: fields ?? [], isPrivileged: role === 'operator' || role === 'fencer' }
}

const isAudited = (rule: AuditRule | null, { role }: Identity): rule is AuditRule =>
  rule !== null && (rule.isPrivileged || role === 'operator')

/**
 * Returns the fields of an object that the audit shows, with long values shortened; `undefined` if there are
 * none.
 */
export function pick(body: unknown, fields: readonly string[]): object | undefined {
  const shown = fields.flatMap((field) => {
    const value = field.split('.').reduce((part, name) => Reflect.get(Object(part), name), body)
    const text = JSON.stringify(value) as string | undefined
    if (text === undefined) return []
    return [
      [
        field,
        text.length <= fieldLengthMax ? value : { length: text.length, start: text.slice(0, fieldLengthMax) },
      ],
    ]
  })
  return shown.length === 0 ? undefined : Object.fromEntries(shown)
}
