import type { Rejection } from '@quorate/core'
import { MachineStage } from '@quorate/testkit'
import { test } from 'uvu'
import { is, ok, throws } from 'uvu/assert'
import { locks } from './machine.ts'

test('while the memory is full, locks pass to their waiters, and operators can act', () => {
  const stage = new MachineStage(locks)
  const { submit } = stage
  const request = { value: null, waitMs: null, reentrant: false, detectDeadlock: false }
  const acquire = (id: string, mode: 'shared' | 'exclusive') =>
    submit.acquire({ ...request, session: 's', id, owner: id, wants: [{ lock: 'a', mode }] })

  submit.openSession({ id: 's', client: 'ann', ttlMs: null, lockDelayMs: 1000 })
  acquire('first', 'exclusive')
  for (let id = 0; id < 50; id++) acquire(`${id}`, 'shared')

  stage.setMemoryFull(true)
  throws(
    () => acquire('more', 'shared'),
    ({ code }: Rejection) => code === 'memory-full',
  )

  ok(submit.keepAlive(['s'])[0])
  submit.release({ session: 's', id: 'first' })
  submit.pause({ paused: true, by: 'root' })
  is(submit.forceRelease({ lock: 'a', by: 'root' }).requests, 50)
  submit.closeSession('s')
})

test.run()
