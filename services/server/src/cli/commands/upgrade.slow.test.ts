// Tests the `upgrade` and `status` commands during a rollout.

import { defineMachine } from '@quorate/core'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { is, match, not } from 'uvu/assert'
import { patientLimits } from '../../counter.test-support.ts'
import { DevGroup } from '../../node/dev-group.ts'
import { defineService, type Service } from '../../service/define-service.ts'
import { createCli, runCli } from '../command-line/index.ts'
import type { Io } from '../command-line/io.ts'
import { createShell, operatorCommands, type ServiceInfo } from './index.ts'
import { describeUpgrade } from './upgrade.ts'

const v1 = defineMachine({ name: 'tally', version: 1, initial: () => ({}), reducers: { touch() {} } })
const older = defineService({ machine: v1 })
const defineNewer = (migrate: () => object) =>
  defineService({
    machine: defineMachine({ ...v1.definition, version: 2, previous: v1, migrate }),
    previous: older,
  })

async function open() {
  const group = await DevGroup.open(older, { log: null, limits: patientLimits })

  /** Returns the exit code and the output. */
  async function run(...args: string[]): Promise<string> {
    let output = ''
    const print = (text: string): void => {
      output += text
    }
    const io: Partial<Io> = {
      out: async (text) => print(text),
      problem() {},
      signal: new AbortController().signal,
    }

    const info: Partial<ServiceInfo> = { name: 'tally', group: 'dev', port: 1, prefixKinds: [] }
    const cli = createCli('tally', '')
    operatorCommands(cli, createShell(info as ServiceInfo, io as Io))
    return `${await runCli(cli, [...args, '--url', group.url(1)], { out: print, err: print })}: ${output}`
  }

  async function install(service: Service, ...nodeids: number[]): Promise<void> {
    for (const nodeid of nodeids) {
      await group.crash(nodeid)
      await group.restart(nodeid, service)
      await group.node(nodeid).replica.ready()
    }
    await waitUntil(async () => (await run('status')).match(/^\d +ready/gm)?.length === 3)
  }

  return { run, install, [Symbol.asyncDispose]: () => group.close() }
}

test('a node can roll back while the upgrade is held, and releasing the hold switches versions', async () => {
  await using stage = await open()
  const { run, install } = stage
  const newer = defineNewer(() => ({}))

  is(await run('upgrade', 'hold'), '0: The group stays at version 1 until "tally upgrade release".')

  await install(newer, 1, 2, 3)
  await install(older, 2)
  match(await run('status'), /VERSION\n1 .* 2\n2 .* 1\n3 .* 2\n\nThe group stays at version 1/)
  match(await run('upgrade', 'release'), /^0: The group runs version 1\. .* new build: 2\.$/)
  is(await run('upgrade', 'hold', '--json'), '0: {"machineVersion":1,"protocolVersion":5,"isHeld":true}')

  await install(newer, 2)
  is(await run('upgrade', 'release'), '0: The group runs version 2.')
  not.match(await run('status'), 'VERSION')
})

test('a switch that raises only the protocol version names the nodes that it waits for', () => {
  const upgrade = { machineVersion: 1, protocolVersion: 1, isHeld: false }
  const nodes = [2, 1, 2].map((protocolVersion, i) => ({
    ...upgrade,
    node: i + 1,
    state: 'ready',
    protocolVersion,
  }))

  match(describeUpgrade({ upgrade, nodes: nodes as never }, { name: 'tally' }), /run the new build: 2\.$/)
})

test('the release fails if the migration does', async () => {
  await using stage = await open()
  await stage.run('upgrade', 'hold')
  const faulty = defineNewer(() => {
    throw new Error('a bug')
  })
  await stage.install(faulty, 1, 2, 3)

  match(await stage.run('upgrade', 'release'), /^1: The hold is released\. .*stays at version 1/)
})

test.run()
