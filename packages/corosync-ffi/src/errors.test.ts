import { readFileSync } from 'node:fs'
import { explainMissingHeader, findHeader } from '@quorate/test-support/unpack-corosync'
import { test } from 'uvu'
import { equal, instance, is, match, not, throws } from 'uvu/assert'
import { CorosyncError, checkStatus, statusCode, statuses } from './errors.ts'

function catchStatusError(status: number): CorosyncError {
  try {
    checkStatus(status, 'cpg_join')
  } catch (error) {
    instance(error, CorosyncError)
    return error as CorosyncError
  }
  throw new Error(`${status} is not a failure`)
}

test('CS_OK does not throw', () => {
  checkStatus(statuses.CS_OK, 'cpg_join')
})

test('every status but CS_OK throws an error that names the status and the C function', () => {
  for (const [code, status] of Object.entries(statuses).filter(([code]) => code !== 'CS_OK')) {
    const error = catchStatusError(status)

    is(error.code, code)
    is(error.call, 'cpg_join')
    is(error.name, 'CorosyncError')
    match(error.message, `cpg_join: ${code}`)
  }
})

test('the hint says what to do, and is part of the message', () => {
  const error = catchStatusError(statuses.CS_ERR_ACCESS)

  match(error.hint ?? '', /sandbox.*become root.*quorate cluster attach/)
  match(error.hint ?? '', 'uid: NAME')
  match(error.hint ?? '', 'corosync-cfgtool -R')
  match(error.message, error.hint ?? '')
  match(catchStatusError(statuses.CS_ERR_LIBRARY).message, 'Is corosync running')
  match(catchStatusError(statuses.CS_ERR_EXIST).message, 'already in the group')
  match(catchStatusError(statuses.CS_ERR_NO_RESOURCES).message, '/dev/shm')
})

test('CS_ERR_NOT_EXIST points to /dev/shm only if the call connects to the daemon', () => {
  const findHint = (call: string) => new CorosyncError('CS_ERR_NOT_EXIST', call).hint

  for (const call of [
    'cmap_initialize_map',
    'cpg_model_initialize',
    'quorum_model_initialize',
    'votequorum_initialize',
  ]) {
    match(findHint(call) ?? '', '/dev/shm')
  }

  is(findHint('cmap_get'), undefined)
  is(findHint('cpg_iteration_initialize'), undefined)
})

test('an error without a known fix has no hint', () => {
  const error = catchStatusError(statuses.CS_ERR_BAD_HANDLE)
  is(error.hint, undefined)
  is(error.message, 'cpg_join: CS_ERR_BAD_HANDLE')
})

test('the constructor accepts a hint and a cause', () => {
  const cause = new Error('dlopen')

  const error = new CorosyncError('LIBRARY_MISSING', 'cpg_join', 'Install it.', cause)

  is(error.message, 'cpg_join: LIBRARY_MISSING. Install it.')
  is(error.cause, cause)
})

test('an error without a cause has no `cause` property', () => {
  not('cause' in catchStatusError(statuses.CS_ERR_BAD_HANDLE))
})

test('an unknown status throws CS_ERR_LIBRARY', () => {
  throws(() => checkStatus(Number.NaN, 'cpg_join'), /CS_ERR_LIBRARY/)
})

const header = findHeader('corotypes.h') ?? ''
const headerTest = header === '' ? test.skip : test
if (header === '') console.log(explainMissingHeader('corotypes.h'))

headerTest('the statuses match corotypes.h exactly', () => {
  const enumeration = /typedef enum \{([^}]*)\} cs_error_t;/.exec(readFileSync(header, 'utf8'))?.[1] ?? ''

  const declared = [...enumeration.matchAll(/(\w+) = (\d+)/g)].map(([, code, status]) => [
    code,
    Number(status),
  ])

  equal(Object.entries(statuses), declared)
})

test('statusCode returns the name of each status', () => {
  for (const [code, status] of Object.entries(statuses)) is(statusCode(status), code)
})

test('CS_OK is 1 and CS_ERR_TRY_AGAIN is 6', () => {
  equal([statuses.CS_OK, statuses.CS_ERR_TRY_AGAIN], [1, 6])
})

test('statusCode returns CS_ERR_LIBRARY for an unknown status', () => {
  for (const status of [0, 29, 31, 101, -1]) is(statusCode(status), 'CS_ERR_LIBRARY')
})

test.run()
