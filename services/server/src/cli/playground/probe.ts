// A probe is the playground's agent inside a node. It reports the replica's log and events to the web page.
// It also provides slow motion, which delays disk writes and state transfers that would otherwise be too fast
// to watch.

import type { InspectedEntry, Machine, Storage, Transport } from '@quorate/core'
import { asJson } from '@quorate/core/internal/tools'
import type { PlaygroundEntry, PlaygroundReport } from '@quorate/page'
import type { NodeOptions, OpenNode } from '../../node/node.ts'

/** More than the ten entries that the page lists, because it skips the housekeeping entries between them. */
const entriesMax = 50

const inputLengthMax = 1_000
const shownDigestLength = 8
const eventsMax = 8
const eventKinds = ['ring', 'round', 'transfer', 'settings']
const hostNames = ['alpha', 'beta', 'gamma']

const slowMotion = {
  /** Slow motion stops this long after the last report that asked for it. */
  leaseMs: 1_000,
  diskDelayMs: 500,
  /** Delay on the direct channel between nodes, which carries state transfers. */
  networkDelayMs: 250,
  /** Beyond this size, a transfer continues at full speed. */
  transferBytesMax: 64 * 1024,
}

export class Probe {
  #slowUntilMs = 0

  /** True if, at the last report, the replica was waiting for a state transfer or was in its early part. */
  #isEarlyInTransfer = true

  /** Returns the node options that attach this probe to a node's transport and storage. */
  options(nodeid: number, transport: Transport, storage: Storage) {
    return {
      name: hostNames[nodeid - 1],
      storage: this.#wrapStorage(storage),
      transport: this.#wrapTransport(transport),
      bounds: {
        // Make even a small state arrive in several chunks.
        limits: { chunkBytesMax: 1024 },
        // A delayed transfer must not count as stalled.
        timeouts: { stallMs: 8 * slowMotion.networkDelayMs },
      },
    } satisfies Partial<NodeOptions>
  }

  /**
   * Reports the node's current state.
   *
   * @param isSlow whether to start or extend slow motion
   */
  report(node: OpenNode<Machine>, isSlow: boolean): PlaygroundReport {
    if (isSlow) this.#slowUntilMs = performance.now() + slowMotion.leaseMs

    const { primary, applied, catchingUp, obstacle } = node.replica.status
    this.#isEarlyInTransfer = catchingUp === null ? !primary : catchingUp.bytes < slowMotion.transferBytesMax

    const { entries, digest } = node.replica.admin.inspect(entriesMax)
    return {
      isPrimary: primary,
      isBlocked: !primary && obstacle !== null,
      isEmpty: applied === 0 && entries.length === 0,
      applied,
      digest: digest.toString(16).padStart(shownDigestLength, '0').slice(-shownDigestLength),
      entries: entries.map(describeEntry),
      transfer: catchingUp,
      events: listRecentEvents(node),
      ...describeSettings(node),
    }
  }

  /** In slow motion, delays the completion of writes that append to the log. */
  #wrapStorage(storage: Storage): Storage {
    const enqueue = createDelayQueue()
    let lastCompletion = Promise.resolve()

    return {
      load: () => storage.load(),
      write: (write, done) =>
        storage.write(write, (error) => {
          const delayMs = write.append?.length && this.#isSlow() ? slowMotion.diskDelayMs : 0
          lastCompletion = enqueue(delayMs, () => done(error))
        }),
      close: () => storage.close().then(() => lastCompletion),
    }
  }

  /** In slow motion, delays incoming events on the direct channel during the early part of a transfer. */
  #wrapTransport(transport: Transport): Transport {
    const enqueue = createDelayQueue()

    return {
      ...transport,
      join: (group, listener, onDirectEvent) =>
        transport.join(group, listener, (event) => {
          const delayMs = this.#isEarlyInTransfer && this.#isSlow() ? slowMotion.networkDelayMs : 0
          void enqueue(delayMs, () => onDirectEvent?.(event))
        }),
    }
  }

  #isSlow(): boolean {
    return performance.now() < this.#slowUntilMs
  }
}

/** Returns a function that runs a task after a delay, but never ahead of an earlier task. */
function createDelayQueue(): (delayMs: number, task: () => void) => Promise<void> {
  let lastTask = Promise.resolve()

  return (delayMs, task) => {
    const delay = delayMs > 0 ? new Promise((resolve) => setTimeout(resolve, delayMs)) : null
    lastTask = Promise.all([lastTask, delay]).then(task)
    return lastTask
  }
}

function listRecentEvents({ timeline }: OpenNode<Machine>): PlaygroundReport['events'] {
  const events = timeline.since(0).filter(({ kind }) => eventKinds.includes(kind))
  return events.slice(-eventsMax)
}

function describeSettings({ service }: OpenNode<Machine>): Pick<PlaygroundReport, 'settings' | 'rejections'> {
  const settings = service.settings
    .list()
    .filter(({ scope, type, value }) => scope === 'group' && type === 'integer' && value !== null)
  const rejected = settings.filter(({ rejection }) => rejection !== null)

  return {
    settings: Object.fromEntries(settings.map(({ key, value }) => [key, Number(value)])),
    rejections: Object.fromEntries(rejected.map(({ key, rejection }) => [key, `${rejection}`])),
  }
}

/** Labels for the framework commands that result from a user's action. The others are housekeeping. */
const frameworkCommandLabels: Readonly<Record<string, string>> = {
  $drain: 'a node drains or resumes',
  $settings: 'settings change',
}

/** Commands that the built-in services submit automatically. */
const routineCommands = ['locks/keepAlive', 'store/keepAlive', 'jobs/announce', 'jobs/report']

function isFrameworkCommand(name: string): boolean {
  return name.startsWith('$')
}

function isHousekeeping(name: string): boolean {
  if (isFrameworkCommand(name)) return !(name in frameworkCommandLabels)
  return routineCommands.includes(name)
}

/** Describes a log entry for the page. A batch is shown as its first command that is not housekeeping. */
export function describeEntry({ type, nodeids, commands, ...position }: InspectedEntry): PlaygroundEntry {
  const subject =
    type === 'view'
      ? { name: 'new epoch of nodes', input: nodeids }
      : commands.find(({ name }) => !isHousekeeping(name))
  const { name, input } = subject ?? { name: type }

  // The input of a framework command may contain secrets.
  const showsInput = !isFrameworkCommand(name) && input !== undefined

  return {
    ...position,
    isHousekeeping: subject === undefined,
    name: name.replace(/\$\w+$/, (command) => frameworkCommandLabels[command] ?? command),
    input: showsInput ? asJson(input, inputLengthMax) : null,
    count: commands.length,
  }
}
