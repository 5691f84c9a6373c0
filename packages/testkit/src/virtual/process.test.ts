import { suite } from 'uvu'
import { is } from 'uvu/assert'
import { Random } from '../simulate/world/random.ts'
import { VirtualClock } from './clock.ts'
import { VirtualProcess } from './process.ts'

const test = suite('virtual process')

/** Returns a paused process with two timers that are due. Each of them calls `act` when it fires. */
async function pausedProcess(act: (process: VirtualProcess) => void): Promise<VirtualProcess> {
  const clock = new VirtualClock()
  const process = new VirtualProcess(1, clock, 1, () => {})
  for (const delayMs of [1, 2]) process.setTimer(delayMs, () => act(process))

  process.pause()
  await clock.advance(10)
  return process
}

test('if the first timer after a pause kills the process, the next one does not fire', async () => {
  let fired = 0
  const process = await pausedProcess((self) => {
    fired++
    self.kill()
  })

  process.continue(new Random(1))

  is(fired, 1)
})

test('if the first timer after a pause pauses the process again, the next one fires after this second pause', async () => {
  let fired = 0
  const process = await pausedProcess((self) => {
    fired++
    self.pause()
  })

  process.continue(new Random(1))
  is(fired, 1)

  process.continue(new Random(1))
  is(fired, 2)
})

test.run()
