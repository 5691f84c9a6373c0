// Tracks which of a service's queries and watches run. It does so on the nodes, because callers may also use
// clients that the simulation knows nothing about.

import type { Service } from '@quorate/server'

type Mount = Service['mounts'][number]
type Operation = NonNullable<ReturnType<Mount['versions'][0]['operations']['get']>>

export class ReadCoverage<S extends Service> {
  /** A copy of the service for the nodes to run. Only the operations of its newest version are tracked. */
  readonly service: S

  /** Labels such as `query count`, or `watch PART/NAME` in a combined service. */
  readonly #neverRan = new Set<string>()

  constructor(service: S) {
    const isCombined = 'parts' in service
    const mounts = service.mounts.map((mount) =>
      this.#trackMount(mount, isCombined ? `${mount.namespace}/` : ''),
    )
    this.service = { ...service, mounts }
  }

  listNeverRan(): string[] {
    return [...this.#neverRan]
  }

  #trackMount(mount: Mount, prefix: string): Mount {
    const [newest, ...older] = mount.versions

    const operations = new Map<string, Operation>()
    for (const [key, operation] of newest.operations) {
      // A key looks like `queries/count`, except for `events`, which is not the service's own code.
      const [, name] = key.split('/')
      operations.set(key, name === undefined ? operation : this.#trackOperation(operation, prefix + name))
    }

    return { ...mount, versions: [{ ...newest, operations }, ...older] }
  }

  #trackOperation(operation: Operation, name: string): Operation {
    switch (operation.kind) {
      case 'commands':
        return operation
      case 'queries':
        return { ...operation, run: this.#track(`query ${name}`, operation.run.bind(operation)) }
      case 'watches':
        return { ...operation, open: this.#track(`watch ${name}`, operation.open.bind(operation)) }
    }
  }

  #track<Args extends unknown[], Result>(label: string, run: (...args: Args) => Result) {
    this.#neverRan.add(label)

    return (...args: Args): Result => {
      this.#neverRan.delete(label)
      return run(...args)
    }
  }
}
