// The services of a node, and the paths of their operations. During an upgrade, a service has several
// versions. Each call goes to the one that the group runs.

import type { Replica } from '@quorate/core'
import { QuorateError } from '@quorate/core'
import type { Rule } from '../access/rules.ts'
import { identityRoles } from '../access/rules.ts'
import type { UserSource } from '../access/users.ts'
import { RequestError } from '../errors.ts'
import { bodyBytesMax } from '../overload/limits.ts'
import type { Mount, ServiceVersion } from '../service/define-service.ts'
import type { AnyOperation } from '../service/operation.ts'
import type { ServiceNode } from '../service/service-node.ts'
import type { AuditRule } from './audit.ts'
import { findAuditRule } from './audit.ts'
/** One version of a service on this node, after its `setup`. */
export interface Instance {
  readonly version: ServiceVersion
  readonly node: ServiceNode
  readonly context: unknown
  /** `null` if the version has no users. */
  readonly users: UserSource | null
}

export interface OpenService extends Mount {
  /** The newest first. A version leaves when the group has switched to a later one. */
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
  /** Admits whom any version admits. With it, an adapter can reject a request before reading its input. */
  readonly rule: Rule
  /** `null` if no version is audited. */
  readonly audit: AuditRule | null
  readonly waits: boolean
  /** False if some version takes no input. */
  readonly needsInput: boolean
  readonly inputBytesMax: number
}

export const ruleOf = ({ role, names }: AnyOperation): Rule => ({
  role,
  prefixes: names === undefined ? 'unrestricted' : 'scoped',
})

export const auditRuleOf = ({ kind, role, audit }: AnyOperation): AuditRule | null =>
  findAuditRule(role, kind === 'commands', audit)

export function listTargets<Owner extends Mount>(service: Owner): Target<Owner>[] {
  const { namespace, versions } = service
  return [...new Set(versions.flatMap(({ operations }) => [...operations.keys()]))].map((key) => {
    const all = versions.flatMap(({ operations }) => operations.get(key) ?? [])
    const path = namespace === undefined ? `/${key}` : key.replace(/^\w+/, `/$&/${namespace}`)
    const role = identityRoles.find((role) => all.some((each) => each.role === role)) ?? null
    return {
      service,
      path,
      name: path.replace(/^\/(\w+\/)?/, ''),
      key,
      newest: all[0] as AnyOperation,
      rule: { role, prefixes: all.some(({ names }) => names) ? 'scoped' : 'unrestricted' },
      audit: all.map(auditRuleOf).find(Boolean) ?? null,
      waits: all.some((each) => each.kind !== 'watches' && each.waits),
      needsInput: all.every(({ input }) => input !== null),
      inputBytesMax: Math.max(...all.map((each) => each.inputBytesMax ?? bodyBytesMax)),
    }
  })
}

/**
 * Returns the instance whose version the group runs, or else the oldest one.
 *
 * @throws {QuorateError} `NoQuorum`
 */
export function findRunning({ instances }: OpenService, whole: Pick<Replica, 'version'>): Instance {
  if (instances.length === 1) return instances[0] as Instance
  if (whole.version === 0) {
    throw new QuorateError('NoQuorum', 'This node does not know yet which version its group runs')
  }
  return instances.findLast(({ node }) => !node.isOutdated) as Instance
}

/** @throws {RequestError} `no-such-route`, `version-too-old` */
export function findOperation({ service, path, key }: Target, { version, node }: Instance): AnyOperation {
  const operation = version.operations.get(key)
  if (operation !== undefined) return operation
  const lacks = `The group runs version ${node.replica.version} of the service, which has no ${path}`
  const later = service.versions.slice(0, service.versions.indexOf(version))
  if (!later.some(({ operations }) => operations.has(key))) {
    throw new RequestError(404, 'no-such-route', lacks)
  }
  throw new RequestError(503, 'version-too-old', `${lacks}. Upgrade all nodes first`)
}
