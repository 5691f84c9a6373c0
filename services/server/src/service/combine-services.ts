// Combines several services into one, so that they share a replica, a port and the group's tokens. Each
// service becomes a part, whose name is also its URL namespace.

import type { ServiceTypes, TypedService } from '@quorate/client'
import type { Machine } from '@quorate/core'
import { type CombinedMachine, combine } from '@quorate/core'
import type { Unless } from '@quorate/core/internal'
import type { Mount, Service, ServicePart } from './define-service.ts'
import { isNamespace, namespaceRule } from './define-service.ts'
import { describeLostOption } from './lost-rules.ts'
import type { CombinationMistakes } from './successor.ts'

type ServiceParts = Readonly<Record<string, ServicePart>>

/** The argument of `combineServices`. */
export interface ServiceCombination<Parts extends ServiceParts> {
  /** Identifies the combined machine, and must never change. */
  readonly name: string

  /** A positive integer. Increment it whenever you add a part or upgrade parts to their next versions. */
  readonly version: number

  /** The previous version of this combination, which the group runs until all voters are upgraded. */
  readonly previous?: Service

  /** The name of each part is its namespace, and starts the names of its settings. */
  readonly parts: Parts

  /** Version of the build, for the status. */
  readonly build?: string
}

/** The machines of the parts, by name. Stateless parts are left out. */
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

/** A combination has no operations itself, because they all belong to its parts. */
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
 * @throws {TypeError} if a part was not created by `defineService`, its namespace differs from its name, or
 * one of its operations has lost the `role` or the `result` that it has in `previous`
 * @throws {QuorateError} `BadOption` if the parts are incompatible with `previous`
 */
export function combineServices<Parts extends ServiceParts, Previous = unknown>(
  this: NoInfer<Unless<CombinationMistakes<Parts, Previous>>>,
  combination: ServiceCombination<Parts> & { readonly previous?: Previous },
): CombinedService<Parts> {
  const { parts, previous, build, ...naming }: ServiceCombination<Parts> = combination
  if (previous !== undefined && previous?.mounts === undefined) {
    fail('previous must be a result of combineServices')
  }

  const machines: Record<string, Machine> = {}
  const mounts: Mount[] = []
  for (const [name, part] of Object.entries(parts ?? {})) {
    checkPart(name, part)
    if (previous !== undefined) checkRulesAreKept(name, part, previous)

    const { machine } = part.versions[0]
    if (machine !== undefined) machines[name] = machine
    mounts.push({ namespace: name, part: machine === undefined ? null : name, versions: part.versions })
  }

  const combined = combine({ ...naming, previous: previous?.machine, parts: machines })
  return { machine: combined as never, mounts, parts, build, previous }
}

function checkPart(name: string, part: Partial<ServicePart> | undefined): void {
  const newest = part?.versions?.[0]
  if (!newest) fail(`the part '${name}' must be a result of defineService`)
  if (!isNamespace(name)) fail(`the name of a part must ${namespaceRule} (got '${name}')`)

  const { namespace = name } = newest
  if (namespace !== name) {
    fail(`name the part '${name}' after its namespace '${namespace}', which its clients use`)
  }
}

/** A part need not name its previous service, in which case `defineService` could not compare the two. */
function checkRulesAreKept(name: string, part: ServicePart, previous: Service): void {
  const original = previous.mounts.find(({ namespace }) => namespace === name)
  if (original === undefined) return

  const problem = describeLostOption(original.versions[0].operations, part.versions[0].operations)
  if (problem !== null) fail(`in the part '${name}', ${problem}`)
}

function fail(problem: string): never {
  throw new TypeError(`combineServices: ${problem}`)
}
