// A late copy of a confirmed `admin` command must change nothing, unless C4.7 in docs/internals/calls.md
// lists the command with its risk. The list of commands comes from the OpenAPI document.
// Needs its own process: a real timer from an earlier test must not fire on virtual time.

import { strict as assert } from 'node:assert'
import { readFileSync } from 'node:fs'
import { type AdminClient, connect } from '@quorate/client'
import { test } from 'uvu'
import { playScene } from './scene.ts'

type Submit = AdminClient['submit']
type Call = (submit: Submit) => Promise<unknown>

const addToken =
  (digit: string): Call =>
  (submit) =>
    submit.createToken({ identity: 'bob', role: 'reader', sha256: digit.repeat(64) })
const setting = { name: 'locks.auditMax' }

const calls = {
  drain: (submit) => submit.drain({ node: 3 }),
  resume: (submit) => submit.resume({ node: 3 }),
  holdUpgrades: (submit) => submit.holdUpgrades(),
  releaseUpgrades: (submit) => submit.releaseUpgrades(),
  setSetting: (submit) => submit.setSetting({ ...setting, value: 123 }),
  unsetSetting: (submit) => submit.unsetSetting(setting),
  createToken: addToken('a'),
  revoke: (submit) => submit.revoke({ identity: 'bob' }),
} satisfies Record<string, Call>

/** For each command, what precedes it, and the later command that its copy could undo. */
const cases: Readonly<Record<string, { readonly before?: Call; readonly later: Call }>> = {
  drain: { later: calls.resume },
  resume: { later: calls.drain },
  holdUpgrades: { later: calls.releaseUpgrades },
  releaseUpgrades: { later: calls.holdUpgrades },
  setSetting: { later: calls.unsetSetting },
  unsetSetting: { later: calls.setSetting },
  createToken: { later: calls.revoke },
  revoke: { before: addToken('a'), later: addToken('b') },
}

/** TLS is not simulated. The server's tls.slow.test.ts repeats these commands. */
const testedElsewhere = ['enableTls', 'disableTls']

const readState = async ({ query }: AdminClient) => [
  (await query.getDrain({ node: 3 })).drain !== null,
  (await query.status()).upgrade.isHeld,
  (await query.setting(setting)).value,
  await query.identities(),
]

for (const [name, { before, later }] of Object.entries(cases)) {
  test(`a late copy of ${name} changes nothing`, () =>
    playScene({}, async ({ cluster, client, options }) => {
      const { admin } = connect(cluster.urls('direct', 2), options)
      await before?.(admin.submit)

      // This opens the connection to node 1, and reads the cluster time.
      await client.part('ledger').submit.give()
      await client.admin.submit.resume({ node: 1 })

      // The request is late, and the client's message that cancels it is lost. Port 8081 is node 1.
      const sockets = cluster.listConnections().filter(({ remotePort }) => remotePort === 8081)
      for (const socket of sockets) socket.arrivalMs = performance.now() + 8_000
      const confirmed = calls[name as keyof typeof calls](client.admin.submit)
      await cluster.clock.advance(100)
      for (const socket of sockets) socket.isMuted = true
      await confirmed

      await later(admin.submit)
      const expected = await readState(admin)
      await cluster.clock.advance(15_000)

      assert.deepEqual(await readState(admin), expected)
    }))
}

test('every other admin command is documented with its risk', () =>
  playScene({}, async ({ cluster }) => {
    const { paths } = await cluster.callNode(1, async ({ app }) =>
      (await app.inject('/admin/openapi.json')).json(),
    )
    const rule = /\*\*C4\.7 .*?\n## /s.exec(readFileSync('docs/internals/calls.md', 'utf8'))?.[0] ?? ''
    const rows = rule.split('\n').filter((line) => line.startsWith('|'))

    const unlisted = Object.keys(paths)
      .flatMap((path) => /^\/commands\/admin\/(\w+)$/.exec(path)?.[1] ?? [])
      .filter((name) => !(name in cases) && !testedElsewhere.includes(name))
      .filter((name) => !rows.some((row) => row.includes(`\`${name}\``)))

    assert.deepEqual(unlisted, [])
  }))

test.run()
