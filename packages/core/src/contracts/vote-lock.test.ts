import { test } from 'uvu'
import { match } from 'uvu/assert'
import { voteLockContract } from './vote-lock.ts'

test('the contract detects a lock that lets several processes hold the vote concurrently', async () => {
  const faulty = { take: async () => ({ release: async () => {} }) }
  const contract = voteLockContract(faulty, 'faulty')

  const error = await contract
    .find(({ name }) => name.startsWith('several waiting processes'))
    ?.run()
    .catch((reason: Error) => reason)

  match(`${error}`, /AssertionError/)
})

test.run()
