// Measures how long this host was suspended. `performance.now()` and all timers stop during a suspend, while
// the rest of the cluster carries on, so a lease that ignored it would last longer than its grant.
//
// A suspend shows as a jump of the wall clock, which is cheap to read, but which also jumps when somebody sets
// it. Node.js can tell the two apart, because the host's uptime includes suspends. A browser cannot, so it counts
// every forward jump, which is the safe side. Neither notices a pause that stops all clocks of a virtual machine.

const os = globalThis.process?.getBuiltinModule?.('node:os')

/** No suspend is this short, but browsers round their clocks to as much as 100 ms. */
const toleranceMs = 250

const readWallLeadMs = (): number => Date.now() - performance.now()

/** Returns a number that grows only by the duration of each suspend. */
function readSuspendedMs(): number {
  return os === undefined ? readWallLeadMs() : os.uptime() * 1000 - performance.now()
}

/** Measures how long this host was suspended, which `performance.now()` does not count. */
export class SuspendMeter {
  #wallLeadMs = readWallLeadMs()
  #lastReadingMs = readSuspendedMs()
  #totalMs = 0

  /** Returns how long the host was suspended since this meter was created. The result never decreases. */
  totalMs(): number {
    const wallLeadMs = readWallLeadMs()
    if (Math.abs(wallLeadMs - this.#wallLeadMs) < toleranceMs) return this.#totalMs

    const readingMs = readSuspendedMs()
    const suspendedMs = readingMs - this.#lastReadingMs
    if (suspendedMs >= toleranceMs) this.#totalMs += suspendedMs

    this.#wallLeadMs = wallLeadMs
    this.#lastReadingMs = readingMs
    return this.#totalMs
  }
}
