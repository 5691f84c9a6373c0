// Routes calls to operations. During an upgrade, a node has several versions of a service, each of which is
// an instance. A target combines the operations that these versions have at one path, and each call to it
// goes to the version that the group is running.

import { QuorateError, type Replica } from '@quorate/core'
import { type CredentialEnd, credentialEnds } from '../access/identities.ts'
import { identityRoles, type Rule } from '../access/rules.ts'
import type { UserSource } from '../access/users.ts'
import { RequestError } from '../errors.ts'
import { bodyBytesMax } from '../overload/limits.ts'
import type { Mount, ServiceVersion } from '../service/define-service.ts'
import type { AnyOperation } from '../service/operation.ts'
import type { ServiceNode } from '../service/service-node.ts'
import { type AuditRule, findAuditRule } from './audit.ts'

/** One version of a service on this node, after its `setup`. */
export interface Instance {
  readonly version: ServiceVersion
  readonly node: ServiceNode
  readonly context: unknown

  /** `null` if the version has no users. */
  readonly users: UserSource | null
}

export interface OpenService extends Mount {
  /** Newest first. An instance is removed once the group has switched to a later one. */
  readonly instances: Instance[]
}

/** The operations of all versions at one path. */
export interface Target<Owner = OpenService> {
  readonly service: Owner

  /** Such as `/commands/locks/acquire`. */
  readonly path: string

  /** Such as `locks/acquire`. */
  readonly name: string

  /** Its key in `ServiceVersion.operations`. */
  readonly key: string

  /** The operation of the newest version that has one. */
  readonly newest: AnyOperation

  /** The most permissive rule of any version, so that an adapter can reject a request before reading it. */
  readonly rule: Rule

  /** `null` if no version is audited. */
  readonly audit: AuditRule | null

  /** True if the operation is a long poll in some version. */
  readonly waits: boolean

  /** The ends of the caller's credential that interrupt a running call immediately (C1.9). */
  readonly interruptedBy: readonly CredentialEnd[]

  /** False if some version takes no input. */
  readonly needsInput: boolean

  readonly inputBytesMax: number
}

export const ruleOf = ({ role, names }: AnyOperation): Rule => ({
  role,
  prefixes: names === undefined ? 'unrestricted' : 'scoped',
})

export const auditRuleOf = ({ kind, role, audit }: AnyOperation): AuditRule | null =>
  findAuditRule(role, kind === 'commands' ? 'change' : 'read', audit)

export function listTargets<Owner extends Mount>(service: Owner): Target<Owner>[] {
  const keys = new Set(service.versions.flatMap(({ operations }) => [...operations.keys()]))
  return [...keys].map((key) => createTarget(service, key))
}

function createTarget<Owner extends Mount>(service: Owner, key: string): Target<Owner> {
  const { namespace, versions } = service
  const operations = versions.flatMap((version) => version.operations.get(key) ?? [])

  // The namespace follows the first segment, so `commands/acquire` becomes `/commands/locks/acquire`.
  const path = namespace === undefined ? `/${key}` : key.replace(/^\w+/, (kind) => `/${kind}/${namespace}`)
  const name = path.replace(/^\/(\w+\/)?/, '')

  const lowestRole = identityRoles.find((role) => operations.some((operation) => operation.role === role))
  const isScoped = operations.some(({ names }) => names !== undefined)

  return {
    service,
    path,
    name,
    key,
    newest: operations[0] as AnyOperation,
    rule: { role: lowestRole ?? null, prefixes: isScoped ? 'scoped' : 'unrestricted' },
    audit: operations.map(auditRuleOf).find((rule) => rule !== null) ?? null,
    waits: operations.some((operation) => operation.kind !== 'watches' && operation.waits),
    interruptedBy: credentialEnds.filter((end) => operations.some((operation) => interrupts(end, operation))),
    needsInput: operations.every(({ input }) => input !== null),
    inputBytesMax: Math.max(...operations.map(({ inputBytesMax }) => inputBytesMax ?? bodyBytesMax)),
  }
}

/** Returns the running operation's own message for an oversized input, if it has one. */
export function explainTooLarge({ service, key }: Target): string | undefined {
  const instance = service.instances.find(({ node }) => node.isRunning && node.isReadable)
  return instance?.version.operations.get(key)?.explainTooLarge?.(instance.node.state)
}

/** Returns whether a running call stops as soon as its credential ends in this way (C1.9). */
function interrupts(end: CredentialEnd, operation: AnyOperation): boolean {
  if (operation.survivesCredential) return false
  return end === 'revocation' || operation.kind !== 'commands' || operation.waits === true
}

/**
 * Returns the instance whose version the group runs, or else the oldest one.
 *
 * @throws {QuorateError} `NoQuorum`
 */
export function findRunning({ instances }: OpenService, replica: Pick<Replica, 'version'>): Instance {
  if (instances.length === 1) return instances[0] as Instance

  if (replica.version === 0) {
    throw new QuorateError('NoQuorum', 'This node does not know yet which version its group runs')
  }
  return instances.findLast(({ node }) => !node.isOutdated) as Instance
}

/** @throws {RequestError} `no-such-route`, `version-too-old` */
export function findOperation({ service, path, key }: Target, { version, node }: Instance): AnyOperation {
  const operation = version.operations.get(key)
  if (operation !== undefined) return operation

  const message = `The group runs version ${node.replica.version} of the service, which has no ${path}`
  const newerVersions = service.versions.slice(0, service.versions.indexOf(version))
  const existsAfterUpgrade = newerVersions.some(({ operations }) => operations.has(key))

  if (!existsAfterUpgrade) {
    throw new RequestError(404, 'no-such-route', message)
  }
  throw new RequestError(503, 'version-too-old', `${message}. Upgrade all nodes first`)
}
