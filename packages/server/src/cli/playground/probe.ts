// The playground's part within a node. It reports the replica's log and events, and slows down its disk and
// its transfers, which are otherwise too fast to watch.

import type { InspectedEntry, Machine, Storage, Transport } from '@quorate/core'
import { asJson } from '@quorate/core/internal/tools'
import type { PlaygroundEntry, PlaygroundReport } from '@quorate/page'
import type { NodeOptions, OpenNode } from '../../node/node.ts'

/** The page lists ten entries, and skips the housekeeping between them. */
const entriesMax = 50
const inputLengthMax = 1_000
const eventsMax = 8
const eventKinds = ['ring', 'round', 'transfer', 'settings']
const hostNames = ['alpha', 'beta', 'gamma']

const slow = {
  /** Slow motion stops this long after the last report that asked for it. */
  leaseMs: 1_000,
  diskMs: 500,
  directMs: 250,
  /** The rest of a larger transfer runs at full speed. */
  transferBytesMax: 64 * 1024,
}

export class Probe {
  #slowUntilMs = 0
  /** Bytes of the current or next transfer at the last report. Infinite while the replica is up to date. */
  #transferBytes = 0

  /** Returns the options with which to open the node. */
  options(nodeid: number, transport: Transport, storage: Storage) {
    const afterDisk = createDelay()
    const afterNetwork = createDelay()
    let written = Promise.resolve()
    const slowStorage: Storage = {
      load: () => storage.load(),
      write: (write, done) =>
        storage.write(write, (error) => {
          written = afterDisk(this.#delayMs(write.append?.length ? slow.diskMs : 0), () => done(error))
        }),
      close: () => storage.close().then(() => written),
    }
    const join: Transport['join'] = (group, listener, direct) =>
      transport.join(group, listener, (event) => {
        const delayMs = this.#delayMs(this.#transferBytes < slow.transferBytesMax ? slow.directMs : 0)
        void afterNetwork(delayMs, () => direct?.(event))
      })
    return {
      name: hostNames[nodeid - 1],
      storage: slowStorage,
      transport: { ...transport, join },
      // Even a small state then arrives in several chunks, and a slow donor does not count as stalled.
      bounds: { limits: { chunkBytesMax: 1024 }, timeouts: { stallMs: 8 * slow.directMs } },
    } satisfies Partial<NodeOptions>
  }

  /** @param isSlow true starts or continues slow motion */
  report({ replica, service, timeline }: OpenNode<Machine>, isSlow: boolean): PlaygroundReport {
    if (isSlow) this.#slowUntilMs = performance.now() + slow.leaseMs
    const { primary, applied, catchingUp } = replica.status
    this.#transferBytes = catchingUp?.bytes ?? (primary ? Number.POSITIVE_INFINITY : 0)
    const { entries, digest } = replica.admin.inspect(entriesMax)
    const settings = service.settings
      .list()
      .filter(({ scope, type, value }) => scope === 'group' && type === 'integer' && value !== null)
    return {
      isPrimary: primary,
      applied,
      digest: digest.toString(16).padStart(14, '0').slice(-8),
      entries: entries.map(describeEntry),
      transfer: catchingUp,
      events: timeline
        .since(0)
        .filter(({ kind }) => eventKinds.includes(kind))
        .slice(-eventsMax),
      settings: Object.fromEntries(settings.map(({ key, value }) => [key, Number(value)])),
    }
  }

  #delayMs(slowMs: number): number {
    return performance.now() < this.#slowUntilMs ? slowMs : 0
  }
}

/** Returns a function that runs a task after a delay, but never before an earlier task. */
function createDelay(): (delayMs: number, task: () => void) => Promise<void> {
  let last = Promise.resolve()
  return (delayMs, task) => {
    const due = delayMs > 0 && new Promise((resolve) => setTimeout(resolve, delayMs))
    last = Promise.all([last, due]).then(task)
    return last
  }
}

/** Descriptions of those of the framework's own commands that a user causes. */
const ownCommands: Readonly<Record<string, string>> = {
  $drain: 'a node drains or resumes',
  $settings: 'settings change',
}

/** Commands that the built-in services submit without a user's action. */
const routineCommands = ['locks/keepAlive', 'store/keepAlive', 'jobs/announce', 'jobs/report']

const isHousekeeping = (name: string): boolean =>
  name.startsWith('$') ? !(name in ownCommands) : routineCommands.includes(name)

/** Describes an entry by its first command that is not housekeeping. */
export function describeEntry({ type, nodeids, commands, ...position }: InspectedEntry): PlaygroundEntry {
  const subject =
    type === 'view'
      ? { name: 'new epoch of nodes', input: nodeids }
      : commands.find(({ name }) => !isHousekeeping(name))
  const { name, input } = subject ?? { name: type }
  // The inputs of the framework's own commands may contain secrets.
  const isShown = !name.startsWith('$') && input !== undefined
  return {
    ...position,
    isHousekeeping: subject === undefined,
    name: name.replace(/\$\w+$/, (own) => ownCommands[own] ?? own),
    input: isShown ? asJson(input, inputLengthMax) : null,
    count: commands.length,
  }
}
