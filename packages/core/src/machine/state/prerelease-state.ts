// Converts the states of Quorate's own machines that had another shape in the prerelease (model/prerelease.ts),
// although their version was the same. Any later change of a shape takes a new version of its machine.

/** As much of a machine as the conversion needs. Only a combined machine has parts. */
interface Machine {
  readonly name: string
  readonly parts?: Readonly<Record<string, Machine>>
}

interface PrereleaseShape {
  /**
   * Converts a snapshot's state. Returns the state itself if it already has today's shape.
   *
   * @throws {QuorateError} `Malformed` if the state has an even older shape
   */
  fromPrerelease(state: object): object

  /** Converts back, so that a replay can be compared with the digest that the prerelease stored (R13.6). */
  toPrerelease(state: object): object
}

const shapes = new WeakMap<Machine, PrereleaseShape>()

export function registerPrereleaseShape(machine: Machine, shape: PrereleaseShape): void {
  shapes.set(machine, shape)
}

/** Returns `state` itself if there is nothing to convert. */
export function fromPrerelease(machine: Machine, state: unknown): unknown {
  return convert(machine, state, 'fromPrerelease')
}

export function toPrerelease(machine: Machine, state: unknown): unknown {
  return convert(machine, state, 'toPrerelease')
}

function convert(machine: Machine, state: unknown, direction: keyof PrereleaseShape): unknown {
  const shape = shapes.get(machine)
  if (shape !== undefined) return shape[direction](state as object)

  let combined = state as Readonly<Record<string, unknown>>
  for (const [name, part] of Object.entries(machine.parts ?? {})) {
    const converted = convert(part, combined[name], direction)
    if (converted !== combined[name]) combined = { ...combined, [name]: converted }
  }
  return combined
}
