// Drives the workload of a simulation run. Each of the user's callers gets its own process, credentials and
// connection, and then repeats its action until the time is up. An error from an action fails the run unless
// the circumstances excuse it.

import { inspect } from 'node:util'
import {
  type Connection,
  type ConnectOptions,
  connect,
  ServiceError,
  ServiceRejection,
} from '@quorate/client'
import { RunFailure } from '../../report/report.ts'
import type { Random } from '../../simulate/world/random.ts'
import type { VirtualProcess } from '../process.ts'
import type { Acting, AnyService, SimulatedCaller, SimulatedRun } from './options.ts'
import { Outcomes } from './outcomes.ts'
import { defaultDurationMs } from './plan.ts'
import type { RunState } from './run-state.ts'
import { ways } from './service-cluster.ts'

/** Some callers are in another region, so that a request and its response are clearly apart in time. */
const distancesMs = [0, 10, 40]

const actionPauseMsMax = 1_000
const tokenTtlMsMin = 1_000

/** How long the callers' processes stay alive after the last action has finished. */
const lingerMs = 1_000

/** The errors that a caller written for the new version may get from the old one. */
const oldVersionCodes = ['no-such-route', 'version-too-old', 'bad-request']

/** The errors that stand for a bug in one of the service's functions. */
const bugCodes = ['reducer-failed', 'query-failed', 'authenticate-failed', 'bad-result', 'second-command']

/** A caller together with the process and the context in which it acts. */
export interface Actor<S extends AnyService> {
  readonly process: VirtualProcess
  readonly caller: SimulatedCaller<S>
  readonly context: Acting<S>
}

export class Callers<S extends AnyService> {
  /**
   * Filled by `start`. It includes the callers that the plan leaves out, so that each fault picks the same
   * victim with or without them.
   */
  readonly actors: Actor<S>[] = []

  readonly outcomes: Outcomes = new Outcomes()
  readonly #state: RunState<S>
  readonly #run: SimulatedRun

  /** Holds a caller's name once for each of its unfinished actions. */
  readonly #busyNames: string[] = []

  readonly #stopController = new AbortController()

  constructor(state: RunState<S>, run: SimulatedRun) {
    this.#state = state
    this.#run = run
  }

  /** Sets up all callers, and starts the action loops of those in the plan. */
  async start(): Promise<void> {
    for (const [name, caller] of Object.entries(this.#state.options.callers)) {
      this.actors.push(await this.#createActor(name, caller))
    }

    this.#state.markCallersStarted()
    for (const actor of this.#plannedActors) {
      actor.process.deliver(() => void this.#keepActing(actor))
    }
  }

  /** Aborts the callers' signal, waits for their actions to finish, and kills their processes. */
  async stop(): Promise<void> {
    const { cluster } = this.#state

    this.#stopController.abort()
    await cluster
      .until('all actions finish', () => this.#busyNames.length === 0)
      .catch((error: Error) => {
        throw new RunFailure(error.message, `Still acting: ${[...new Set(this.#busyNames)].join(', ')}`)
      })

    await cluster.clock.advance(lingerMs)
    for (const { process } of this.actors) process.kill()
  }

  /** Runs each caller's action `burst` more times, all concurrently. */
  burst(): Promise<unknown> {
    const { clock } = this.#state.cluster
    const actions = this.#plannedActors.flatMap((actor) => {
      const startAction = () => clock.call(actor.process, () => this.#act(actor))
      return Array.from({ length: actor.caller.burst ?? 0 }, startAction)
    })

    return Promise.all(actions)
  }

  get #plannedActors(): Actor<S>[] {
    return this.actors.filter(({ context }) => this.#state.plan.callers.includes(context.name))
  }

  async #createActor(name: string, caller: SimulatedCaller<S>): Promise<Actor<S>> {
    const { cluster } = this.#state
    const random = this.#state.createRandom(`caller ${name}`)

    const route = random.pick(ways)
    const webSocket = !random.oneIn(3)
    const token = caller.token ?? (await this.#createTokens(name, caller, random))
    const urls = cluster.urls(route, random.pick(cluster.nodes))
    const warn = (message: string): void => cluster.note(`${name}: ${message}`)
    const options = { urls, token, webSocket, warn }

    const protocol = webSocket ? 'a WebSocket' : 'HTTP'
    cluster.note(`${name} uses ${protocol} (${route}): ${urls[0]}`)

    const client = this.#connect(urls, options)
    const context = { name, client, options, random, signal: this.#stopController.signal, run: this.#run }
    return { process: cluster.spawnClient(random.pick(distancesMs)), caller, context }
  }

  /** Creates a connection whose commands, including those of its parts, are counted in `outcomes`. */
  #connect(urls: string[], options: ConnectOptions): Connection<S> {
    const { service } = this.#state
    const namespace = 'parts' in service ? undefined : service.mounts[0]?.namespace
    const connection = connect<S>(urls, { ...options, ...(namespace !== undefined && { namespace }) })

    return {
      ...this.#withCounting(connection, ''),
      part: (part) => this.#withCounting(connection.part(part), `${part}/`),
    }
  }

  #withCounting<Client extends { readonly submit: object }>(client: Client, prefix: string): Client {
    return { ...client, submit: this.outcomes.wrap(client.submit, prefix) }
  }

  /** Creates two tokens, and returns a provider that switches to the second when the first expires. */
  async #createTokens(name: string, caller: SimulatedCaller<S>, random: Random): Promise<() => string> {
    const { cluster, options } = this.#state
    const { role = 'client', prefixes = null } = caller
    const permissions = { role, prefixes, allowLongerNames: true }
    const firstToken = `${name}-first`
    const secondToken = `${name}-second`
    const expiresAtMs = Date.now() + tokenTtlMsMin + random.below(options.durationMs ?? defaultDurationMs)

    await cluster.callNode(1, async ({ service: { identities } }) => {
      await identities.addToken(name, firstToken, { ...permissions, expiresAtMs })
      await identities.addToken(name, secondToken, permissions)
    })

    return () => (Date.now() < expiresAtMs ? firstToken : secondToken)
  }

  /** This loop is not awaited, so an error becomes an unhandled rejection, which fails the run. */
  async #keepActing(actor: Actor<S>): Promise<void> {
    while (!this.#state.isTimeUp) {
      await this.#act(actor)

      const pauseMs = actor.context.random.below(actionPauseMsMax)
      await new Promise((resolve) => setTimeout(resolve, pauseMs))
    }
  }

  /** Runs one action, and swallows the errors that are acceptable. */
  async #act({ caller, context }: Actor<S>): Promise<void> {
    const { name, signal } = context
    const mayMeetOldVersion = this.#state.upgrade !== 'done'

    this.#busyNames.push(name)
    try {
      await caller.act(context)
    } catch (error) {
      if (signal.aborted && error === signal.reason) return
      if (!(error instanceof ServiceError)) throw error

      this.#run.count(`error ${error.code}`)
      if (error instanceof ServiceRejection) return
      if (mayMeetOldVersion && oldVersionCodes.includes(error.code)) return

      this.#checkFailedCall(name, error)
    } finally {
      this.#busyNames.splice(this.#busyNames.indexOf(name), 1)
    }
  }

  /** Records a failed call, and throws if the call should have succeeded. */
  #checkFailedCall(name: string, error: ServiceError): void {
    const { code, outcome, message, details } = error
    this.#state.addNote(`${name} fails with ${code} (${outcome}): ${message}`)

    // The node logs such a bug, which has already failed the run unless the test expects it.
    const isLoggedBug = bugCodes.includes(code) || details['reportedCode'] === 'internal'
    if (this.#state.isHarsh || isLoggedBug) return

    throw new RunFailure(`A call has failed with ${code}, although a majority was reachable`, inspect(error))
  }
}
