// Plays one seed: callers use a service through its real client, while faults hit the nodes and the ways to them.

import { inspect } from 'node:util'
import {
  type ClientOptions,
  type Connection,
  connect,
  ServiceError,
  ServiceRejection,
  type TypedService,
} from '@quorate/client'
import type { Machine, StateOf } from '@quorate/core'
import type { Identity, Service } from '@quorate/server'
import type { SimulationResult } from '../../simulate/replicas/simulate.ts'
import { isWorker } from '../../simulate/workers.ts'
import { Random } from '../../simulate/world/random.ts'
import type { VirtualProcess } from '../process.ts'
import { faults, type ServiceFault } from './faults.ts'
import { type AppliedCommand, Outcomes } from './outcomes.ts'
import { ServiceCluster, type ServiceClusterOptions, ways } from './service-cluster.ts'

type AnyService = Service & TypedService

/** The context of a caller's action. */
export interface Acting<S extends AnyService> {
  readonly name: string
  /** The caller's connection. The seed chooses its way to the nodes, and whether it has a WebSocket. */
  readonly client: Connection<S>
  /** Its options, for further clients such as a `LockClient`. */
  readonly options: ClientOptions
  readonly random: Random
  /** Fires after the final `check`. An action that runs for ever, such as a watch, must stop then. */
  readonly signal: AbortSignal
  readonly run: SimulatedRun
}

export interface SimulatedCaller<S extends AnyService> extends Partial<Pick<Identity, 'role' | 'prefixes'>> {
  /** For a user of your own `authenticate`. Default: tokens of the group, which expire. Their `role` defaults to `client`. */
  readonly token?: ClientOptions['token']
  /**
   * Called again and again in the caller's own process, with pauses of up to a second. It may throw a `ServiceRejection`.
   * Any other error fails the run, except a `ServiceError` in a harsh run.
   */
  act(acting: Acting<S>): unknown
  /** Number of further concurrent calls of `act` in the fault `burst`. Default: 0. */
  readonly burst?: number
}

export interface CausedFault {
  readonly name: ServiceFault
  /** `null` unless the fault has hit one node. */
  readonly nodeid: number | null
  /** When it was over, on the clock of `performance.now()`; `null` until then. */
  untilMs: number | null
}

export interface SimulatedRun {
  readonly cluster: ServiceCluster
  /**
   * False in three of four runs. Faults then come one at a time, and stay within what the documentation promises to
   * survive. So no call may fail. In a harsh run, they overlap and last longer, and only safety counts.
   */
  readonly isHarsh: boolean
  /** The faults so far. */
  readonly faults: readonly CausedFault[]
  /** The commands that the group has applied so far, in order. */
  readonly applied: readonly AppliedCommand[]
  /** Counts an event for the report. */
  count(event: string): void
}

export interface SimulateServiceOptions<S extends AnyService>
  extends Pick<ServiceClusterOptions, 'node' | 'onStart'> {
  readonly seed: number
  /** By name. Each is an identity, and has its own process. */
  readonly callers: Readonly<Record<string, SimulatedCaller<S>>>
  /** Called after each entry, on each node that runs this version. Returns a message if the state is wrong. */
  readonly invariant?: (state: StateOf<S['machine']>) => string | undefined | false
  /** Called after the faults, when all nodes are up to date again and no new actions start. Throws to fail the run. */
  readonly check?: (state: StateOf<S['machine']>, run: SimulatedRun) => unknown
  /** Default: all. */
  readonly faults?: readonly ServiceFault[]
  /** An older build. Every other run starts with it, and upgrades to the service, at the latest before the `check`. */
  readonly previous?: Service
  /** Virtual time with faults, in milliseconds. Default: 60,000. */
  readonly durationMs?: number
  /** Commands that may fail in all their calls. For any other, `runSimulation` and `quorate-simulate` then fail. */
  readonly neverSucceeds?: readonly string[]
}

/** Those of `quorate cluster init`, of Corosync's defaults, and of `token: 10000`: see docs/cluster.md. */
const failureDetectionsMs = [2_500, 2_500, 8_000, 8_000, 23_400]

const traceLines = 60

/**
 * Plays one seed of a service: three nodes and your callers, with real clients and servers on virtual time. Besides your
 * own checks, every outcome must be true, and calls must succeed while a majority is reachable.
 *
 * It replaces the timers and sockets of its process. So call it in the default export of a file, and pass that file to
 * `runSimulation` or to `quorate-simulate`.
 *
 * @throws {Error} the run has failed. The message ends with a trace
 */
export async function simulateService<S extends AnyService>(
  service: S,
  options: SimulateServiceOptions<S>,
): Promise<SimulationResult> {
  if (!isWorker())
    throw new Error(
      'simulateService needs its own process. Call it in the default export of a file, and pass that file to runSimulation',
    )
  const { seed, previous, node } = options
  const failureDetectionMs = new Random(seed).pick(failureDetectionsMs)
  const first = previous !== undefined && seed % 2 === 1 ? previous : service
  const outcomes = new Outcomes()
  const onStart: ServiceClusterOptions['onStart'] = (started, nodeid) => {
    const { replica } = started
    options.onStart?.(started, nodeid)
    outcomes.follow(replica, (state) => {
      const violation = replica.version === service.machine.version && options.invariant?.(state as never)
      if (violation) void Promise.reject(new Error(`The invariant fails on node ${nodeid}: ${violation}`))
    })
  }
  let trace: readonly string[] = []
  try {
    return await ServiceCluster.run<Machine, SimulationResult>(
      first,
      { seed, failureDetectionMs, onStart, ...(node && { node }) },
      (cluster) => {
        trace = cluster.trace
        return new Run(cluster, service, options, outcomes, first !== service).play()
      },
    )
  } catch (cause) {
    const message = `${inspect(cause)}\n\nThe end of the trace:\n${trace.slice(-traceLines).join('\n')}`
    throw Object.assign(new Error(message, { cause }), { name: 'SimulationFailure' })
  }
}

interface Actor<S extends AnyService> {
  readonly process: VirtualProcess
  readonly caller: SimulatedCaller<S>
  readonly acting: Acting<S>
}

class Run<S extends AnyService> implements SimulatedRun {
  readonly cluster: ServiceCluster
  readonly isHarsh: boolean
  readonly faults: CausedFault[] = []
  readonly #service: S
  readonly #options: SimulateServiceOptions<S>
  readonly #outcomes: Outcomes
  readonly #events: Record<string, number> = {}
  readonly #actors: Actor<S>[] = []
  /** The names of the callers, once for each action that has not finished. */
  readonly #open: string[] = []
  readonly #end = new AbortController()
  #needsUpgrade: boolean
  #untilMs = Number.POSITIVE_INFINITY

  constructor(
    cluster: ServiceCluster,
    service: S,
    options: SimulateServiceOptions<S>,
    outcomes: Outcomes,
    needsUpgrade: boolean,
  ) {
    this.cluster = cluster
    this.isHarsh = cluster.random.oneIn(4)
    this.#service = service
    this.#options = options
    this.#outcomes = outcomes
    this.#needsUpgrade = needsUpgrade
  }

  get applied(): readonly AppliedCommand[] {
    return this.#outcomes.applied
  }

  count(event: string): void {
    this.#events[event] = (this.#events[event] ?? 0) + 1
  }

  async play(): Promise<SimulationResult> {
    const { cluster, isHarsh } = this
    const {
      callers,
      durationMs = 60_000,
      faults: names = Object.keys(faults) as ServiceFault[],
      neverSucceeds = [],
    } = this.#options
    cluster.note(
      `a ${isHarsh ? 'harsh' : 'gentle'} run; a dead host stalls the ring for ${cluster.failureDetectionMs} ms`,
    )
    for (const [name, caller] of Object.entries(callers))
      this.#actors.push(await this.#prepare(name, caller, durationMs))
    this.#untilMs = cluster.clock.monotonicMs() + durationMs
    for (const actor of this.#actors) actor.process.deliver(() => void this.#keepActing(actor))

    const isOnNodes = (name: ServiceFault): boolean => ['node', 'ring'].includes(faults[name].target)
    const others = names.filter((name) => !isOnNodes(name))
    await Promise.all(
      (isHarsh ? [names.filter(isOnNodes), others, others] : [names]).map((each) => this.#disturb(each)),
    )
    if (this.#needsUpgrade) await this.#cause('upgrade')
    cluster.note('the faults are over')
    await cluster.repair()
    await cluster.clock.advance(5_000)
    for (const nodeid of cluster.nodes) await this.#catchUp(nodeid)

    await this.#options.check?.(cluster.service(1).replica.state as never, this)
    this.#end.abort()
    await cluster
      .until('all actions finish', () => this.#open.length === 0)
      .catch((error: Error) => {
        throw new Error(`${error.message}. Still acting: ${[...new Set(this.#open)].join(', ')}`)
      })
    await cluster.clock.advance(1_000)
    const violation = this.#outcomes.findViolation(this.#service)
    if (violation !== undefined) throw new Error(violation)
    return {
      seeds: 1,
      steps: cluster.clock.steps,
      events: this.#events,
      commands: this.#outcomes.counts,
      neverSucceeds,
    }
  }

  /** A node that has returned may still apply the costly commands that it has missed. */
  async #catchUp(nodeid: number): Promise<void> {
    await this.cluster.callNode(nodeid, ({ replica }) => replica.barrier({ deadlineMs: 120_000 }))
  }

  get #isOver(): boolean {
    return this.cluster.clock.monotonicMs() >= this.#untilMs
  }

  async #prepare(name: string, caller: SimulatedCaller<S>, durationMs: number): Promise<Actor<S>> {
    const { cluster } = this
    const { random } = cluster
    const [way, webSocket] = [random.pick(ways), !random.oneIn(3)]
    const token = caller.token ?? (await this.#createTokens(name, caller, durationMs))
    const options = {
      urls: cluster.urls(way, random.pick(cluster.nodes)),
      token,
      webSocket,
      warn: (message: string) => cluster.note(`${name}: ${message}`),
    }
    cluster.note(`${name} uses ${webSocket ? 'a WebSocket' : 'HTTP'} (${way}): ${options.urls[0]}`)
    const [{ namespace } = {}] = 'parts' in this.#service ? [] : this.#service.mounts
    const real = connect<S>(options.urls, { ...options, ...(namespace !== undefined && { namespace }) })
    const count = <Client extends { readonly submit: object }>(client: Client, prefix: string): Client => ({
      ...client,
      submit: this.#outcomes.wrap(client.submit, prefix),
    })
    const client: Connection<S> = { ...count(real, ''), part: (part) => count(real.part(part), `${part}/`) }
    const acting = {
      name,
      client,
      options,
      random: new Random(random.bits32()),
      signal: this.#end.signal,
      run: this,
    }
    return { process: cluster.clock.spawn(), caller, acting }
  }

  /** Returns a function that returns the first token until it expires, and then the second. */
  async #createTokens(
    name: string,
    { role = 'client', prefixes = null }: SimulatedCaller<S>,
    durationMs: number,
  ): Promise<() => string> {
    const { cluster } = this
    const expiresAtMs = Date.now() + 1_000 + cluster.random.below(durationMs)
    await cluster.callNode(1, async ({ service: { identities } }) => {
      await identities.addToken(name, `${name}-first`, { role, prefixes, expiresAtMs })
      await identities.addToken(name, `${name}-second`, { role, prefixes })
    })
    return () => (Date.now() < expiresAtMs ? `${name}-first` : `${name}-second`)
  }

  async #keepActing(actor: Actor<S>): Promise<void> {
    while (!this.#isOver) {
      await this.#act(actor)
      await new Promise((resolve) => setTimeout(resolve, actor.acting.random.below(1_000)))
    }
  }

  /** An error that this rethrows is unhandled, and so ends the run. */
  async #act({ caller, acting }: Actor<S>): Promise<void> {
    const { name, signal } = acting
    this.#open.push(name)
    try {
      await caller.act(acting)
    } catch (error) {
      if (signal.aborted && error === signal.reason) return
      if (!(error instanceof ServiceError)) throw error
      this.count(`error ${error.code}`)
      if (error instanceof ServiceRejection) return
      this.cluster.note(`${name} fails with ${error.code} (${error.outcome}): ${error.message}`)
      if (!this.isHarsh)
        throw new Error(`A call of ${name} has failed, although a majority was reachable: ${error.code}`, {
          cause: error,
        })
    } finally {
      this.#open.splice(this.#open.indexOf(name), 1)
    }
  }

  async #disturb(names: readonly ServiceFault[]): Promise<void> {
    const { clock, random, failureDetectionMs } = this.cluster
    for (await clock.advance(1_000 + random.below(3_000)); !this.#isOver; ) {
      const possible = names.filter((name) => name !== 'upgrade' || this.#needsUpgrade)
      const name = possible.length === 0 ? null : random.pick(possible)
      if (name !== null) await this.#cause(name)
      // In a gentle run, the clients get the time to notice a fault, and to renew their leases.
      await clock.advance((this.isHarsh ? 0 : 5_000 + failureDetectionMs / 4) + random.below(2_000))
    }
  }

  async #cause(name: ServiceFault): Promise<void> {
    const { cluster } = this
    const { clock, random } = cluster
    const { target, cause } = faults[name]
    const [nodeid, actor] = [random.pick(cluster.nodes), random.pick(this.#actors)]
    if (name === 'upgrade') this.#needsUpgrade = false
    this.count(`fault ${name}`)
    const caused: CausedFault = { name, nodeid: target === 'node' ? nodeid : null, untilMs: null }
    this.faults.push(caused)
    cluster.note(
      `fault: ${name}${{ node: ` of node ${nodeid}`, client: ` of ${actor.acting.name}`, ring: '', all: '' }[target]}`,
    )
    // A harsh fault may take the majority away.
    const other = random.pick(cluster.nodes)
    if (this.isHarsh && target === 'node' && other !== nodeid && random.oneIn(3)) {
      cluster.note(`fault: crash of node ${other}`)
      cluster.kill(other)
    }
    await cause({
      cluster,
      nodeid,
      client: actor.process,
      upgrade: this.#service,
      last: (ms) => clock.advance(random.below(this.isHarsh && random.oneIn(3) ? 40_000 : ms)),
      burst: () =>
        Promise.all(
          this.#actors.flatMap((each) =>
            Array.from({ length: each.caller.burst ?? 0 }, () =>
              clock.call(each.process, () => this.#act(each)),
            ),
          ),
        ),
    })
    if (target === 'node' || target === 'ring') await cluster.repair()
    caused.untilMs = clock.monotonicMs()
    cluster.note(`the ${name} is over`)
  }
}
