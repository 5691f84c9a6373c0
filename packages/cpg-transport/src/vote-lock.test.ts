// The vote lock of the CPG transport. It needs no daemon.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { QuorateError, type VoteLock } from '@quorate/core'
import { voteLockContract } from '@quorate/core/contracts'
import { test } from 'uvu'
import { instance, is, match, unreachable } from 'uvu/assert'
import { cpgTransport } from './transport.ts'

const lock = cpgTransport().voteLock as VoteLock
const prefix = `cpg-vote-test-${process.pid}`

for (const { name, run } of voteLockContract(lock, prefix)) test(name, run)

const isRoot = process.getuid?.() === 0
if (!isRoot) console.log("The test with another user's process is skipped. It needs root.")
const rootTest = isRoot ? test : test.skip
const nobody = 65_534

rootTest(
  "taking the lock fails if another user's process occupies its socket, and the error names that process",
  async () => {
    const group = `${prefix}-blocked`
    const name = `'\\0quorate-vote/${group}/1'.padEnd(108)`
    const script = `require('net').createServer().listen(${name}, () => console.log('listens'))`
    const child = spawn(process.execPath, ['-e', script], { uid: nobody, gid: nobody, cwd: '/' })
    await once(child.stdout, 'data')

    const waiting = () => unreachable('take() must not wait for this lock.')
    const error = await lock.take({ group, nodeid: 1 }, { waiting }).catch((thrown: unknown) => thrown)
    child.kill('SIGKILL')
    await once(child, 'exit')

    instance(error, QuorateError)
    is((error as QuorateError).code, 'BadOption')
    match((error as QuorateError).message, `process ${child.pid}, of user ${nobody}`)

    await (await lock.take({ group, nodeid: 1 }, { waiting })).release()
  },
)

test.run()
