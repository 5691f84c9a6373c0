import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { CorosyncError } from './errors.ts'
import { tryAgain } from './retry.ts'

/** A timeout that is never reached. */
const hourMs = 3_600_000
const busy = (): CorosyncError => new CorosyncError('CS_ERR_TRY_AGAIN', 'cpg_join')

test('an attempt is retried while it fails with CS_ERR_TRY_AGAIN', async () => {
  let attempts = 0

  const value = await tryAgain(hourMs, () => {
    if (++attempts < 4) throw busy()
    return 'done'
  })

  equal([value, attempts], ['done', 4])
})

test('a rejected promise counts as a failed attempt', async () => {
  let attempts = 0
  const attempt = async (): Promise<number> => (++attempts < 2 ? Promise.reject(busy()) : attempts)

  is(await tryAgain(hourMs, attempt), 2)
})

test('any other error is thrown immediately', async () => {
  for (const error of [new CorosyncError('CS_ERR_EXIST', 'cpg_join'), new Error('CS_ERR_TRY_AGAIN')]) {
    let attempts = 0

    const thrown = await tryAgain(hourMs, () => {
      attempts++
      throw error
    }).catch((reason: unknown) => reason)

    equal([thrown, attempts], [error, 1])
  }
})

test('after the timeout, CS_ERR_TRY_AGAIN is thrown with the timeout in its message', async () => {
  const error = await tryAgain(60, () => {
    throw busy()
  }).catch((reason: unknown) => reason)

  is((error as CorosyncError).code, 'CS_ERR_TRY_AGAIN')
  match(
    (error as CorosyncError).message,
    /^cpg_join: CS_ERR_TRY_AGAIN\. Gave up after 60ms\. Corosync cannot form a ring/,
  )
})

test.run()
