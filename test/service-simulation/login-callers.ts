// The workload for logins, built on the mail service. At a kiosk, users take turns with a single client,
// while a moderator revokes the access of other users. No row and no command may ever cross from one identity
// to another.

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Connection, connect, ServiceError, type TokenSource } from '@quorate/client'
import type { SimulatedRun } from '@quorate/testkit/service'
import type { Random } from './board.ts'
import { ignoreErrors } from './callers.ts'
import type { Outcome } from './claims.ts'
import { createToken, type Directory } from './mail.ts'
import type { CallerContext, Callers, Simulated, SimulatedReplica, Workload } from './service.ts'

type Mail = ReturnType<typeof mailOf>

/** The name of the user at the kiosk, or `null` while nobody is logged in. */
type KioskUser = string | null

interface SentLetter {
  readonly user: KioskUser
  readonly outcome: Outcome
}

/** Time for a ban or a move to take effect: the documented 11 s, plus a margin for a busy node. */
const revocationMs = 14_000

const loginsPerAction = 6

/** How many times the group may have applied a command, given the outcome that its client reported. */
const allowedApplyCounts: Record<Outcome, readonly number[]> = {
  applied: [1],
  unapplied: [0],
  unknown: [0, 1],
}

export class LoginWorkload implements Workload {
  /** The letters that the kiosk's users sent to themselves, by key. */
  readonly #sentLetters = new Map<string, SentLetter>()

  readonly #directory: Directory
  #lastId = 0
  #revocationCount = 0

  readonly callers: Callers = {
    kiosk: { act: (context) => this.#shareClient(context) },
    moderator: { act: (context) => this.#revokeAccess(context) },
  }

  constructor(directory: Directory) {
    this.#directory = directory
  }

  /** Checks that every command ran as the user who submitted it, and that its reported outcome is true. */
  async check({ cluster }: SimulatedRun): Promise<void> {
    // Copy the outcomes first, because a command that ends during the read may be missing from its result.
    const sentLetters = [...this.#sentLetters]
    const storedLetters = await cluster.callNode(1, ({ replica }) =>
      (replica as SimulatedReplica).read(({ mail }) => new Map(mail.letters)),
    )

    for (const [key, { user, outcome }] of sentLetters) {
      const senders = storedLetters.get(key) ?? []
      for (const sender of senders) {
        assert.equal(sender, `user:${user}`, `A command of ${user} has run as ${sender}`)
      }

      assert.ok(
        allowedApplyCounts[outcome].includes(senders.length),
        `${key} is ${outcome}, but was sent ${senders.length} times`,
      )
    }
  }

  /** Logs several users in, one after another. Each leaves without waiting for their commands to finish. */
  async #shareClient({ client, random, run }: CallerContext): Promise<void> {
    const mail = mailOf(client)
    let user: KioskUser = null

    const onChange = (): void => checkLiveValues(mail, user)
    const unsubscribeLetters = mail.live.letters().subscribe(onChange)
    const unsubscribeName = mail.live.me().subscribe(onChange)
    using _cleanup = {
      [Symbol.dispose]() {
        client.setToken(null)
        unsubscribeLetters()
        unsubscribeName()
      },
    }

    for (let login = 0; login < loginsPerAction; login++) {
      user = random.pick(['ann', 'bob', 'cat', null])
      client.setToken(user === null ? null : createTokenSource(user, random))
      checkLiveValues(mail, user)
      run.count('login replaced')

      if (user !== null && random.oneIn(2)) {
        void this.#sendLetter(mail, user, run)
        const { items } = await mail.query.keys(0)
        checkOwner(user, items)
        await sleep(random.below(5_000))
      }

      void this.#sendLetter(mail, user, run)
      await sleep(random.below(random.pick([5, 200, 2_000])))
    }
  }

  async #sendLetter({ submit }: Mail, user: KioskUser, run: SimulatedRun): Promise<void> {
    const key = `${user}/${this.#nextId()}`
    this.#sentLetters.set(key, { user, outcome: 'unknown' })

    const outcome = await submit.send(key).then<Outcome, Outcome>(
      () => 'applied',
      (error) => (error instanceof ServiceError ? error.outcome : Promise.reject(error)),
    )
    this.#sentLetters.set(key, { user, outcome })
    run.count(`letter ${outcome}`)
  }

  /** Bans a user or changes their organisation, and checks that their open calls miss the next letter. */
  async #revokeAccess({ client, options, random, run }: CallerContext): Promise<void> {
    const user = `eve${this.#nextId()}`
    await using reader = connect<Simulated>(options.urls, { ...options, token: createToken(user) })
    const { live, query } = mailOf(reader)

    // The user follows the empty mailbox with both a stream and a waiting query.
    const leakedKeys: string[] = []
    live.letters().subscribe(() => {
      const letters = live.letters().getSnapshot().value
      if (letters) leakedKeys.push(...letters.keys())
    })
    await reader.sync()

    const ignoreInterruption = ignoreErrors('unauthorized', 'unavailable', 'unexpected-response')
    void query.keys(1, { holdMs: 30_000 }).then(({ items }) => leakedKeys.push(...items), ignoreInterruption)
    await sleep(random.below(2_000))

    const revocation = this.#revocationCount % 2 === 0 ? 'ban' : 'move'
    this.#revocationCount += 1
    this.#directory.orgs.set(user, revocation === 'ban' ? null : 'elsewhere')
    const revokedAtMs = performance.now()

    await sleep(revocationMs)
    await mailOf(client).submit.send(`${user}/secret`)
    await sleep(1_000)

    // A node that was paused or blocked may serve its streams just before it consults the directory.
    if (leakedKeys.length > 0 && wasNodeDelayedSince(run, revokedAtMs)) {
      run.count('access lost late')
      return
    }

    assert.deepEqual(leakedKeys, [], `${user} still gets letters after a ${revocation}`)
    run.count(`access lost by a ${revocation}`)
  }

  #nextId(): number {
    this.#lastId += 1
    return this.#lastId
  }
}

function mailOf(client: Connection<Simulated>) {
  return client.part('mail')
}

/** Creates a slow token source whose first token expires soon. */
function createTokenSource(user: string, random: Random): TokenSource {
  let tokenCount = 0

  return async () => {
    await sleep(random.below(100))
    tokenCount += 1
    return tokenCount === 1 ? createToken(user, random.below(4_000)) : createToken(user)
  }
}

/** Asserts that the live values show nothing that belongs to a different user. */
function checkLiveValues({ live }: Mail, user: KioskUser): void {
  checkOwner(user, live.letters().getSnapshot().value?.keys())

  const name = live.me().getSnapshot().value
  assert.ok(name === undefined || name === `user:${user}`, `${user} sees the letterhead of ${name}`)
}

function checkOwner(user: KioskUser, keys: Iterable<string> = []): void {
  for (const key of keys) {
    assert.ok(key.startsWith(`${user}/`), `${user ?? 'Nobody'} sees the letter ${key}`)
  }
}

function wasNodeDelayedSince({ faults }: SimulatedRun, sinceMs: number): boolean {
  return faults.some(({ name, untilMs }) => {
    const delaysNode = name === 'pause' || name === 'burst'
    return delaysNode && (untilMs === null || untilMs >= sinceMs)
  })
}
