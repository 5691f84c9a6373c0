// Users who share a client, and users who lose their access. No row and no command may cross from one
// identity to another.

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, ServiceError, type TokenSource } from '@quorate/client'
import type { Replica } from '@quorate/core'
import type { Acting } from '@quorate/testkit/service'
import type { Random } from './board.ts'
import { allow } from './callers.ts'
import { createToken, type Directory } from './mail.ts'
import type { Simulated, Workload } from './service.ts'

/** The documented 11 s, and some time for a busy node. */
const banMs = 14_000

/** Returns a slow token function, whose first token expires soon. */
function logIn(user: string, random: Random): TokenSource {
  let tokens = 0
  return async () => {
    await sleep(random.below(100))
    return createToken(user, tokens++ === 0 ? random.below(4_000) : undefined)
  }
}

function checkOwner(user: string | null, keys: Iterable<string> = []): void {
  for (const key of keys) assert.ok(key.startsWith(`${user}/`), `${user ?? 'Nobody'} sees the letter ${key}`)
}

export function createLoginWorkload(directory: Directory): Workload {
  /** The letters that users have sent to themselves, by key. */
  const sent = new Map<string, { readonly user: string | null; readonly outcome: string }>()
  let lastId = 0
  let changes = 0

  /** Several users follow each other at one client. Each leaves while commands are open. */
  async function shareClient({ client, random, run }: Acting<Simulated>): Promise<void> {
    const { live, query, submit } = client.part('mail')
    let user: string | null = null
    const look = (): void => {
      checkOwner(user, live.letters().getSnapshot().value?.keys())
      const name = live.me().getSnapshot().value
      assert.ok(name === undefined || name === `user:${user}`, `${user} sees the letterhead of ${name}`)
    }
    const stops = [live.letters().subscribe(look), live.me().subscribe(look)]
    using _ = {
      [Symbol.dispose]() {
        client.setToken(null)
        for (const stop of stops) stop()
      },
    }

    async function send(sender: string | null): Promise<void> {
      const key = `${sender}/${++lastId}`
      sent.set(key, { user: sender, outcome: 'unknown' })
      const outcome = await submit.send(key).then(
        () => 'applied',
        (error) => (error instanceof ServiceError ? error.outcome : Promise.reject(error)),
      )
      sent.set(key, { user: sender, outcome })
      run.count(`letter ${outcome}`)
    }

    for (let logins = 0; logins < 6; logins++) {
      user = random.pick(['ann', 'bob', 'cat', null])
      client.setToken(user && logIn(user, random))
      look()
      run.count('login replaced')
      if (user !== null && random.oneIn(2)) {
        void send(user)
        checkOwner(user, (await query.keys(0)).items)
        await sleep(random.below(5_000))
      }
      void send(user)
      await sleep(random.below(random.pick([5, 200, 2_000])))
    }
  }

  /** A user is banned, or moves to another organisation, while a stream and a wait are open. */
  async function loseAccess({ client, options, random, run }: Acting<Simulated>): Promise<void> {
    const user = `eve${++lastId}`
    await using reader = connect<Simulated>(options.urls, { ...options, token: createToken(user) })
    const { live, query } = reader.part('mail')
    const seen: string[] = []
    live.letters().subscribe(() => seen.push(...(live.letters().getSnapshot().value?.keys() ?? [])))
    await reader.sync()
    void query
      .keys(1, { holdMs: 30_000 })
      .then(({ items }) => seen.push(...items), allow('unauthorized', 'unavailable', 'unexpected-response'))
    await sleep(random.below(2_000))

    const change = changes++ % 2 === 0 ? 'ban' : 'move'
    directory.orgs.set(user, change === 'ban' ? null : 'elsewhere')
    const changedAtMs = performance.now()
    await sleep(banMs)
    await client.part('mail').submit.send(`${user}/secret`)
    await sleep(1_000)
    // A node that was paused or blocked may serve its streams a moment before it has asked the directory.
    const mayBeLate = run.faults.some(
      ({ name, untilMs }) => ['pause', 'burst'].includes(name) && (untilMs ?? changedAtMs) >= changedAtMs,
    )
    if (seen.length > 0 && mayBeLate) return run.count('access lost late')
    assert.deepEqual(seen, [], `${user} still gets letters after a ${change}`)
    run.count(`access lost by a ${change}`)
  }

  return {
    callers: { kiosk: { act: shareClient }, moderator: { act: loseAccess } },

    async check({ cluster }) {
      const known = [...sent]
      const letters = await cluster.callNode(1, ({ replica }) =>
        (replica as Replica<Simulated['machine']>).read(({ mail }) => new Map(mail.letters)),
      )
      for (const [key, { user, outcome }] of known) {
        const callers = letters.get(key) ?? []
        for (const caller of callers) {
          assert.equal(caller, `user:${user}`, `A command of ${user} has run as ${caller}`)
        }
        const possible = { applied: [1], unapplied: [0] }[outcome] ?? [0, 1]
        assert.ok(
          possible.includes(callers.length),
          `${key} is ${outcome}, but was sent ${callers.length} times`,
        )
      }
    },
  }
}
