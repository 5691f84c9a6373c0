// Combines services into one, so that they share a replica, a port and the group's tokens.

import type { ServiceTypes, TypedService } from '@quorate/client'
import type { Machine } from '@quorate/core'
import { type CombinedMachine, combine } from '@quorate/core'
import type { Mount, Service, ServicePart } from './define-service.ts'
import { isNamespace, namespaceRule } from './define-service.ts'

type ServiceParts = Readonly<Record<string, ServicePart>>

/** The argument of `combineServices`. */
export interface ServiceCombination<Parts extends ServiceParts> {
  /** Identifies the combined machine, and must never change. */
  readonly name: string
  /** A positive integer. Raise it by one if there is a new part, or if parts have their next versions. */
  readonly version: number
  /**
   * The combination with the version before this one. The group runs it until all voters have this version.
   */
  readonly previous?: Service
  /** The name of each part is its namespace, and starts the names of its settings. */
  readonly parts: Parts
  /** Version of the build, for the status. */
  readonly build?: string
}

type MachinesOf<Parts> = {
  readonly [Name in keyof Parts as Parts[Name] extends { readonly machine: Machine }
    ? Name
    : never]: Parts[Name] extends {
    readonly machine: infer M extends Machine
  }
    ? M
    : never
}

/** The result of `combineServices`. `connect<typeof service>(urls).part(name)` has the types of a part. */
export interface CombinedService<Parts>
  extends Service<CombinedMachine<MachinesOf<Parts>>>,
    TypedService<NoOperations> {
  readonly parts: Parts
}

export interface NoOperations extends ServiceTypes {
  readonly event: never
}

/**
 * Combines services. Each part keeps its own users, context and settings.
 *
 * ```ts
 * await serve(combineServices({ name: 'shop', version: 1, parts: { orders, store: storeService } }))
 * ```
 *
 * @throws {TypeError} a part is no result of `defineService`, or has another namespace
 * @throws {QuorateError} `BadOption`: the parts do not fit `previous`; the message says what to change
 */
export function combineServices<Parts extends ServiceParts>({
  parts,
  previous,
  build,
  ...naming
}: ServiceCombination<Parts>): CombinedService<Parts> {
  if (previous !== undefined && previous?.mounts === undefined) {
    fail('previous must be a result of combineServices')
  }
  const machines: Record<string, Machine> = {}
  const mounts = Object.entries(parts ?? {}).map(([name, part]): Mount => {
    const { machine, namespace = name } =
      part?.versions?.[0] ?? fail(`the part '${name}' must be a result of defineService`)
    if (!isNamespace(name)) fail(`the name of a part must ${namespaceRule} (got '${name}')`)
    if (namespace !== name) {
      fail(`name the part '${name}' after its namespace '${namespace}', which its clients use`)
    }
    if (machine !== undefined) machines[name] = machine
    return { namespace, part: machine === undefined ? null : name, versions: part.versions }
  })
  const machine = combine({ ...naming, previous: previous?.machine, parts: machines })
  return { machine: machine as never, mounts, parts, build, previous }
}

function fail(problem: string): never {
  throw new TypeError(`combineServices: ${problem}`)
}
