// One run of a service: the callers act while faults come and go, and then the checks follow.

import { inspect } from 'node:util'
import { type Connection, connect, ServiceError, ServiceRejection } from '@quorate/client'
import { type Moment, RunFailure } from '../../report/report.ts'
import type { AppliedCommand } from '../../report/transcript.ts'
import { isSettingsCommand } from '../../simulate/coverage.ts'
import type { SimulationResult } from '../../simulate/replicas/simulate.ts'
import { mixSeeds, Random } from '../../simulate/world/random.ts'
import type { VirtualProcess } from '../process.ts'
import { fastForward } from './fast-forward.ts'
import { faults } from './faults.ts'
import type { Observer } from './observer.ts'
import type {
  Acting,
  AnyService,
  CausedFault,
  SimulatedCaller,
  SimulatedRun,
  SimulateServiceOptions,
} from './options.ts'
import { Outcomes } from './outcomes.ts'
import type { PlannedFault, RunPlan, ServiceFault } from './plan.ts'
import { type ServiceCluster, ways } from './service-cluster.ts'

export const defaultDurationMs = 60_000

/**
 * Some faults wait for the group, such as a change of the voters. If it is stuck, the run must fail instead
 * of hanging.
 */
const faultMsMax = 900_000

/** A plan whose faults are `null` if the seed is to choose them during the run. */
export interface OpenPlan extends Omit<RunPlan, 'faults'> {
  readonly faults: RunPlan['faults'] | null
}

interface Actor<S extends AnyService> {
  readonly process: VirtualProcess
  readonly caller: SimulatedCaller<S>
  readonly acting: Acting<S>
}

/** Some callers are in another region. Their requests and responses have clearly different times. */
const distancesMs = [0, 10, 40]

/** Errors that a caller of the new version gets from the old one. */
const oldVersionCodes = ['no-such-route', 'version-too-old', 'bad-request']

/**
 * A node logs the bugs behind these errors. That has already failed the run, unless the test expects them.
 */
const bugCodes = ['reducer-failed', 'query-failed', 'authenticate-failed', 'bad-result', 'second-command']

export class Run<S extends AnyService> implements SimulatedRun {
  readonly cluster: ServiceCluster
  readonly isHarsh: boolean
  readonly faults: CausedFault[] = []
  /** The faults and the failed calls, for the report. */
  readonly notes: Moment[] = []
  /** True from the start of the user's `afterFaults` or `check` until it has passed. */
  isChecking = false
  readonly #service: S
  readonly #options: SimulateServiceOptions<S>
  readonly #plan: OpenPlan
  readonly #observer: Observer
  readonly #outcomes = new Outcomes()
  readonly #played: PlannedFault[] = []
  readonly #actors: Actor<S>[] = []
  /** The names of the callers, once for each action that has not finished. */
  readonly #open: string[] = []
  readonly #end = new AbortController()
  #upgrade: 'due' | 'started' | 'done'
  /** When the callers have started. */
  #startMs = Number.POSITIVE_INFINITY

  constructor(
    cluster: ServiceCluster,
    service: S,
    options: SimulateServiceOptions<S>,
    plan: OpenPlan,
    observer: Observer,
  ) {
    this.cluster = cluster
    this.isHarsh = cluster.random.oneIn(4)
    this.#service = service
    this.#options = options
    this.#plan = plan
    this.#observer = observer
    this.#upgrade = plan.isUpgraded ? 'due' : 'done'
  }

  get applied(): readonly AppliedCommand[] {
    return this.#observer.transcript.applied
  }

  /** The plan as far as it has been played. */
  get plan(): RunPlan {
    const durationMs = Math.min(this.#plan.durationMs, Math.max(0, Math.ceil(this.#elapsedMs)))
    return { ...this.#plan, faults: this.#played, durationMs }
  }

  count(event: string): void {
    this.#observer.count(event)
  }

  async play(): Promise<SimulationResult> {
    const { cluster } = this
    cluster.note(
      `a ${this.isHarsh ? 'harsh' : 'gentle'} run; a dead host stalls the ring for ${cluster.failureDetectionMs} ms`,
    )
    // Without a previous service, the old build has no operations to call.
    if (this.#service.previous === undefined) await this.#finishUpgrade()
    await this.#startCallers()
    await this.#causeFaults()
    await this.#finishUpgrade()
    cluster.note('the faults are over')
    await cluster.repair()
    await cluster.clock.advance(5_000)
    await this.#catchUp()

    await this.#check(() => this.#options.afterFaults?.(this))
    await this.#stopCallers()
    const violation = this.#outcomes.findViolation(this.#service, this.applied)
    if (violation !== undefined) throw new RunFailure('An outcome is false', violation)

    this.#note('the callers have stopped, and the clocks leap to the remaining timers')
    if (!(await fastForward(cluster))) this.count('runs that have not reached their last timer')
    await this.#catchUp()
    await this.#check(() => this.#options.check?.(cluster.service(1).replica.state as never, this))
    await this.#observer.checkNodes(cluster)
    return {
      seeds: 1,
      steps: cluster.clock.steps,
      events: this.#observer.events,
      commands: this.#outcomes.counts,
      neverSucceeds: this.#options.neverSucceeds ?? [],
      neverRan: this.#observer.listNeverRan(this.#allowedFaults),
    }
  }

  async #check(check: () => unknown): Promise<void> {
    this.isChecking = true
    await check()
    this.isChecking = false
  }

  /** A node that has returned may still apply the costly commands that it has missed. */
  async #catchUp(): Promise<void> {
    for (const nodeid of this.cluster.nodes) {
      await this.cluster.callNode(nodeid, ({ replica }) => replica.barrier({ deadlineMs: 120_000 }))
    }
  }

  get #elapsedMs(): number {
    return this.cluster.clock.monotonicMs() - this.#startMs
  }

  get #isOver(): boolean {
    return this.#elapsedMs >= this.#plan.durationMs
  }

  #note(text: string): void {
    this.notes.push({ atMs: this.cluster.clock.monotonicMs(), text })
    this.cluster.note(text)
  }

  /** Returns random numbers that depend on nothing but the seed and the purpose. */
  #createRandom(purpose: string): Random {
    return new Random(
      [...purpose].reduce((seed, letter) => mixSeeds(seed, letter.charCodeAt(0)), this.#options.seed),
    )
  }

  // ---- The callers

  async #startCallers(): Promise<void> {
    for (const [name, caller] of Object.entries(this.#options.callers)) {
      this.#actors.push(await this.#prepare(name, caller))
    }
    this.#startMs = this.cluster.clock.monotonicMs()
    for (const actor of this.#planned) actor.process.deliver(() => void this.#keepActing(actor))
  }

  /** The callers that the plan leaves out exist, too, so that the faults hit the same ones as with them. */
  get #planned(): Actor<S>[] {
    return this.#actors.filter(({ acting }) => this.#plan.callers.includes(acting.name))
  }

  async #stopCallers(): Promise<void> {
    this.#end.abort()
    await this.cluster
      .until('all actions finish', () => this.#open.length === 0)
      .catch((error: Error) => {
        throw new RunFailure(error.message, `Still acting: ${[...new Set(this.#open)].join(', ')}`)
      })
    await this.cluster.clock.advance(1_000)
    for (const { process } of this.#actors) process.kill()
  }

  async #prepare(name: string, caller: SimulatedCaller<S>): Promise<Actor<S>> {
    const { cluster } = this
    const random = this.#createRandom(`caller ${name}`)
    const way = random.pick(ways)
    const webSocket = !random.oneIn(3)
    const token = caller.token ?? (await this.#createTokens(name, caller, random))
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
      random,
      signal: this.#end.signal,
      run: this,
    }
    return { process: cluster.spawnClient(random.pick(distancesMs)), caller, acting }
  }

  /** Returns a function that returns the first token until it expires, and then the second. */
  async #createTokens(
    name: string,
    { role = 'client', prefixes = null }: SimulatedCaller<S>,
    random: Random,
  ): Promise<() => string> {
    const { cluster } = this
    const expiresAtMs = Date.now() + 1_000 + random.below(this.#options.durationMs ?? defaultDurationMs)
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
    const mayMeetOldVersion = this.#upgrade !== 'done'
    this.#open.push(name)
    try {
      await caller.act(acting)
    } catch (error) {
      if (signal.aborted && error === signal.reason) return
      if (!(error instanceof ServiceError)) throw error
      this.count(`error ${error.code}`)
      if (error instanceof ServiceRejection) return
      if (mayMeetOldVersion && oldVersionCodes.includes(error.code)) return
      this.#failCall(name, error)
    } finally {
      this.#open.splice(this.#open.indexOf(name), 1)
    }
  }

  #failCall(name: string, error: ServiceError): void {
    const { code, outcome, message } = error
    this.#note(`${name} fails with ${code} (${outcome}): ${message}`)
    if (!this.isHarsh && !bugCodes.includes(code) && !message.includes(' responded: internal, ')) {
      throw new RunFailure(
        `A call has failed with ${code}, although a majority was reachable`,
        inspect(error),
      )
    }
  }

  // ---- The faults

  get #allowedFaults(): readonly ServiceFault[] {
    const all = Object.keys(faults) as ServiceFault[]
    return this.#options.faults ?? all.filter((name) => this.#isPossible(name))
  }

  #isPossible(name: ServiceFault): boolean {
    if (name === 'upgrade') return this.#service.machine.previous !== undefined
    if (name === 'settings') {
      return [...this.#service.machine.functions.reducers.keys()].some(isSettingsCommand)
    }
    if (name === 'long-client-pause' && !this.isHarsh) return false
    if (name === 'burst') return this.#actors.some(({ caller }) => caller.burst)
    return faults[name].target !== 'client' || this.#actors.length > 0
  }

  async #causeFaults(): Promise<void> {
    const { faults: given, durationMs } = this.#plan
    const names = this.#chooseFaults()
    const isOnNodes = (name: ServiceFault): boolean => ['node', 'ring'].includes(faults[name].target)
    const others = names.filter((name) => !isOnNodes(name))
    const lanes = this.isHarsh ? [names.filter(isOnNodes), others, others] : [names]
    await Promise.all(
      lanes.map((each, lane) => (given === null ? this.#disturb(lane, each) : this.#repeat(lane, given))),
    )
    await this.cluster.clock.advance(durationMs - this.#elapsedMs)
  }

  /**
   * Returns a random subset of the faults. Some bugs need the same fault several times, or are hidden by
   * another fault, such as a restart. This is swarm testing (Groce and others, 2012).
   */
  #chooseFaults(): ServiceFault[] {
    const random = this.#createRandom('swarm')
    const possible = this.#allowedFaults.filter((name) => this.#isPossible(name))
    const share = random.pick([1, 2, 4])
    const chosen = possible.filter((name) => name !== 'upgrade' && random.oneIn(share))
    return chosen.length === 0 ? possible : [...chosen, 'upgrade']
  }

  async #disturb(lane: number, names: readonly ServiceFault[]): Promise<void> {
    const { clock } = this.cluster
    const random = this.#createRandom(`lane ${lane}`)
    for (await clock.advance(1_000 + random.below(3_000)); !this.#isOver; ) {
      const possible = names.filter((name) => name !== 'upgrade' || this.#upgrade === 'due')
      if (possible.length === 0) return
      await this.#playFault({
        name: random.pick(possible),
        lane,
        afterMs: this.#elapsedMs,
        seed: random.bits32(),
      })
      await clock.advance(random.below(2_000))
    }
  }

  async #repeat(lane: number, given: readonly PlannedFault[]): Promise<void> {
    for (const fault of given.filter((each) => each.lane === lane)) {
      await this.cluster.clock.advance(fault.afterMs - this.#elapsedMs)
      await this.#playFault(fault)
    }
  }

  async #playFault(fault: PlannedFault): Promise<void> {
    const { clock, failureDetectionMs } = this.cluster
    this.#played.push(fault)
    await this.#cause(fault.name, new Random(fault.seed))
    // In a gentle run, the clients get the time to notice a fault, and to renew their leases.
    if (!this.isHarsh) await clock.advance(5_000 + failureDetectionMs / 4)
  }

  async #finishUpgrade(): Promise<void> {
    if (this.#upgrade === 'due') await this.#cause('upgrade', this.#createRandom('upgrade'))
  }

  async #cause(name: ServiceFault, random: Random): Promise<void> {
    const { cluster } = this
    const { clock } = cluster
    const { target, cause } = faults[name]
    const nodeid = random.pick(cluster.nodes)
    const actor = target === 'client' ? random.pick(this.#actors) : undefined
    if (name === 'upgrade') this.#upgrade = 'started'
    this.count(`fault ${name}`)
    const caused: CausedFault = { name, nodeid: target === 'node' ? nodeid : null, untilMs: null }
    this.faults.push(caused)
    this.#note(
      `fault: ${name}${{ node: ` of node ${nodeid}`, client: ` of ${actor?.acting.name}`, ring: '', all: '' }[target]}`,
    )
    // A harsh fault may take the majority away.
    const other = random.pick(cluster.nodes)
    if (this.isHarsh && target === 'node' && other !== nodeid && random.oneIn(3)) {
      this.#note(`fault: crash of node ${other}`)
      cluster.kill(other)
    }
    const cancelTimeout = clock.setTimer(faultMsMax, () => {
      throw new RunFailure(`The fault '${name}' does not end`, `It has waited for ${faultMsMax / 1000} s`)
    })
    await cause({
      cluster,
      random,
      nodeid,
      client: actor?.process ?? clock.root,
      upgrade: this.#service,
      bugs: this.#observer.bugs,
      last: (ms) => clock.advance(random.below(this.isHarsh && random.oneIn(3) ? 40_000 : ms)),
      burst: () => this.#burst(),
    })
    cancelTimeout()
    if (target === 'node' || target === 'ring') await cluster.repair()
    if (name === 'upgrade') this.#upgrade = 'done'
    caused.untilMs = clock.monotonicMs()
    this.#note(`the ${name} is over`)
  }

  #burst(): Promise<unknown> {
    const act = (actor: Actor<S>) => this.cluster.clock.call(actor.process, () => this.#act(actor))
    return Promise.all(
      this.#planned.flatMap((actor) => Array.from({ length: actor.caller.burst ?? 0 }, () => act(actor))),
    )
  }
}
