// Configuration for reducers, which must be the same on all nodes: docs/configuration.md, "Replicated settings".

import { inspect, isDeepStrictEqual, types } from 'node:util'
import { checkedDelayMs } from '@quorate/corosync-ffi'
import { isPlain, type LiveConfig } from './live-config/live-config.ts'

/** The parts of a replica that `replicatedConfig` needs. Replicas of @quorate/core have them. */
export interface ConfiguredReplica<State> {
  readonly state: State
  readonly status: {
    readonly leader: { readonly nodeid: number } | null
    readonly ended: Error | null
  }
  subscribe<T>(select: (state: State) => T, listener: () => void): () => void
  on(name: 'leader' | 'stopped', listener: () => void): () => void
  whileLeading(lead: (term: Term) => void): () => unknown
}

interface Term {
  readonly token: number
  readonly signal: AbortSignal
}

export type ReplicatedConfigWarning =
  /** This node's configuration has differed from the group's for `pauseMs`. `leader` is the leader's node id. */
  | {
      readonly notice: 'config-differs'
      readonly differences: readonly ReplicatedDifference[]
      readonly leader: number
    }
  /** This node leads, but its configuration was not accepted. `error` comes from the reducer or the replica. */
  | { readonly notice: 'config-not-taken'; readonly error: unknown }

export interface ReplicatedConfigOptions<State, T> {
  readonly replica: ConfiguredReplica<State>
  /** Configuration of this node. */
  readonly config: Pick<LiveConfig<T>, 'prefix' | 'value' | 'on'>
  /** Selects the replicated configuration in the state; `null` or `undefined` if the group has none yet. */
  select(state: State): T | null | undefined
  /** Submits the command that sets the replicated configuration: `(value) => replica.submit.configure(value)`. */
  submit(value: T): Promise<unknown>
  /**
   * Returns whether this node's value may replace the group's. Default: always true. With versions in the values,
   * `own.version > replicated.version` prevents a new leader with an old file from restoring old values. This function
   * is not called while the group has no configuration.
   */
  mayReplace?(own: T, replicated: T): boolean
  /** Time in ms before a difference is reported, and between attempts after an error. Default: 10,000. */
  readonly pauseMs?: number
  /** Default: emits a process warning with the code `QUORATE_CONFIG_DIFFERS` or `QUORATE_CONFIG_NOT_TAKEN`. */
  warning?(warning: ReplicatedConfigWarning): void
  /** Called when a reported difference has ended. */
  equal?(): void
}

/**
 * Submits this node's configuration to the group while this replica leads. Reports differences that last longer
 * than `pauseMs`. Call it on every node.
 *
 * ```ts
 * const config = await liveConfig({ map, prefix: 'service', schema })
 * const replicated = replicatedConfig({
 *   replica, config,
 *   select: (state) => state.config,
 *   submit: (value) => replica.submit.configure(value),
 * })
 * ```
 */
export function replicatedConfig<State, T>(options: ReplicatedConfigOptions<State, T>): ReplicatedConfig {
  return new Synchronizer(options)
}

/** See {@link replicatedConfig}. */
export interface ReplicatedConfig extends Disposable {
  /** Differences between this node's configuration and the group's, as far as this replica knows. */
  readonly differences: readonly ReplicatedDifference[]
  /** Stops comparing and submitting. The live configuration stays open. */
  close(): void
}

/**
 * Maximum number of attempts in the same situation (`#lastSituation`). A second attempt is needed if a late command of
 * the former leader restores the old configuration right after the first attempt.
 */
const attemptsMax = 2

/** Returns whether the same value would probably cause this error of the replica again. */
const isLasting = (error: Error): boolean =>
  'code' in error &&
  ['BadOption', 'InvalidInput', 'Unserializable', 'CommandFailed'].includes(String(error.code))

class Synchronizer<State, T> implements ReplicatedConfig {
  readonly #options: ReplicatedConfigOptions<State, T>
  readonly #pauseMs: number
  readonly #ends: readonly (() => unknown)[]
  /** `null` until this replica leads for the first time. */
  #term: Term | null = null
  /** This node's configuration, the group's configuration and the term's token at the time of the last attempt. */
  #lastSituation: readonly unknown[] | null = null
  /** Number of attempts in `#lastSituation`. */
  #attempts = 0
  #submitting = false
  /** Whether the last error may be temporary. */
  #mayRetry = false
  #pause: NodeJS.Timeout | null = null
  #reported: readonly ReplicatedDifference[] = []
  #closed = false

  constructor(options: ReplicatedConfigOptions<State, T>) {
    this.#options = options
    this.#pauseMs = checkedDelayMs('pauseMs', options.pauseMs ?? 10_000)
    const { replica, config } = options
    const compareAgain = (): void => this.#compare()
    this.#ends = [
      config.on('change', compareAgain),
      replica.subscribe((state) => options.select(state), compareAgain),
      replica.on('leader', compareAgain),
      replica.on('stopped', compareAgain),
      replica.whileLeading((term) => {
        this.#term = term
        this.#compare()
      }),
    ]
    this.#compare()
  }

  get differences(): readonly ReplicatedDifference[] {
    const { replica, config, select } = this.#options
    const replicated = select(replica.state) ?? undefined
    return compare(config.prefix, config.value, replicated)
  }

  close(): void {
    this.#closed = true
    for (const end of this.#ends) end()
    this.#stopPause()
  }

  [Symbol.dispose](): void {
    this.close()
  }

  /** Does nothing without a leader: nobody could correct a difference, and this replica may lag. */
  #compare(): void {
    if (this.#closed) return
    const { status } = this.#options.replica
    if (status.ended !== null) this.close()
    else if (status.leader === null) this.#stopPause()
    else if (this.differences.length === 0) this.#settle()
    else {
      if (this.#term?.signal.aborted === false && this.#mayReplace()) void this.#propose(this.#term.token)
      this.#pause ??= setTimeout(() => this.#endPause(), this.#pauseMs).unref()
    }
  }

  #mayReplace(): boolean {
    const { replica, config, select, mayReplace = () => true } = this.#options
    const replicated = select(replica.state) ?? null
    return replicated === null || mayReplace(config.value, replicated)
  }

  /** Called when there is no difference. Forgets the earlier attempts and the reported differences. */
  #settle(): void {
    this.#stopPause()
    this.#lastSituation = null
    const wasReported = this.#reported.length > 0
    this.#reported = []
    if (wasReported) this.#options.equal?.()
  }

  #stopPause(): void {
    if (this.#pause !== null) clearTimeout(this.#pause)
    this.#pause = null
  }

  /** Reports a difference that lasted for the whole pause. Allows another attempt after a temporary error. */
  #endPause(): void {
    this.#pause = null
    const { differences } = this
    const { leader, ended } = this.#options.replica.status
    const isNew = differences.length > 0 && !isDeepStrictEqual(differences, this.#reported)
    if (leader !== null && ended === null && isNew) {
      this.#reported = differences
      this.#warn({ notice: 'config-differs', differences, leader: leader.nodeid })
    }
    if (this.#mayRetry) this.#lastSituation = null
    this.#compare()
  }

  async #propose(token: number): Promise<void> {
    const { replica, config, select } = this.#options
    const situation = [config.value, select(replica.state), token]
    const isSame = isDeepStrictEqual(situation, this.#lastSituation)
    if (this.#submitting || (isSame && this.#attempts >= attemptsMax)) return
    this.#attempts = isSame ? this.#attempts + 1 : 1
    this.#lastSituation = situation
    this.#mayRetry = false
    this.#submitting = true
    try {
      await this.#options.submit(config.value)
    } catch (error) {
      this.#fail(error)
    }
    this.#submitting = false
    this.#compare()
  }

  /** Retries only after temporary errors of the replica, which have an `outcome`. A `Rejection` has none. */
  #fail(error: unknown): void {
    if (this.#closed || this.#options.replica.status.ended !== null) return
    this.#mayRetry = error instanceof Error && 'outcome' in error && !isLasting(error)
    this.#attempts = attemptsMax
    this.#warn({ notice: 'config-not-taken', error })
  }

  #warn(warning: ReplicatedConfigWarning): void {
    const { warning: tell = warn } = this.#options
    queueMicrotask(() => tell(warning))
  }
}

function warn(warning: ReplicatedConfigWarning): void {
  if (warning.notice === 'config-differs') {
    const shown = warning.differences.map(
      ({ key, own, replicated }) => `${key} is ${inspect(own)} here and ${inspect(replicated)} in the group`,
    )
    const message =
      `This node's configuration differs from the group's. Make it equal on all nodes: ${shown.join('; ')} ` +
      `(the leader is node ${warning.leader})`
    process.emitWarning(message, { code: 'QUORATE_CONFIG_DIFFERS' })
  } else {
    const message = `The group did not accept this node's configuration: ${warning.error}`
    process.emitWarning(message, { code: 'QUORATE_CONFIG_NOT_TAKEN' })
  }
}

/** A key whose value on this node differs from the replicated one. */
export interface ReplicatedDifference {
  /** Full name of the key, as in the map. */
  readonly key: string
  /** Value on this node; `undefined` if it has none. */
  readonly own: unknown
  /** Value of the group; `undefined` if it has none. */
  readonly replicated: unknown
}

/** Returns the keys that differ. A missing value equals `undefined`. */
export function compare(prefix: string, own: unknown, replicated: unknown): ReplicatedDifference[] {
  if (!isPlain(own) || !isPlain(replicated) || Array.isArray(own) !== Array.isArray(replicated))
    return isSame(own, replicated) ? [] : [{ key: prefix.replace(/\.$/, ''), own, replicated }]
  const names = [...new Set([...Object.keys(own), ...Object.keys(replicated)])]
  return names.flatMap((name) => compare(`${prefix}${name}.`, own[name], replicated[name]))
}

/** Compares bytes by their content, since a Buffer comes back from the log as a Uint8Array. */
function isSame(own: unknown, replicated: unknown): boolean {
  const areBytes = types.isUint8Array(own) && types.isUint8Array(replicated)
  return areBytes ? Buffer.compare(own, replicated) === 0 : isDeepStrictEqual(own, replicated)
}
