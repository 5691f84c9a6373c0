import type { JobSpec } from '@quorate/client'
import { test } from 'uvu'
import { equal, is, throws } from 'uvu/assert'
import { buildSpec, findScheduleKind, findWorkKind, formatSpecField } from './job-draft.ts'

const spec: JobSpec = {
  at: '2027-01-01T02:00:00+01:00',
  command: 'make',
  env: { PATH: '/bin', KEY: 'a=b\nc', INDENT: '  ' },
  limits: { memoryMb: 512 },
  retries: 3,
}
const fields = ['at', 'command', 'env', 'limits.memoryMb', 'retries']

test('values that the user has not edited stay exactly as they are', () => {
  equal(buildSpec(spec, {}, findScheduleKind(spec), findWorkKind(spec)), spec)
})

test("a field's displayed text is parsed back to the same value", () => {
  const edits = Object.fromEntries(fields.map((field) => [field, formatSpecField(spec, field)]))

  const { at, ...otherFields } = buildSpec({}, edits, 'at', 'command')

  const { at: expectedAt, ...expectedFields } = spec
  equal(otherFields, expectedFields)
  is(Date.parse(at ?? ''), Date.parse(expectedAt ?? ''))
})

test('clearing the only limit removes `limits` from the spec', () => {
  const { limits, ...otherFields } = spec
  equal(buildSpec(spec, { 'limits.memoryMb': '' }, 'at', 'command'), otherFields)
})

test('selecting another schedule or another kind of work removes the values of the previous one', () => {
  const url = 'https://example.com'
  equal(buildSpec(spec, { 'request.url': url }, 'hand', 'request'), { retries: 3, request: { url } })
})

test('invalid input is ignored once another kind of work is selected', () => {
  equal(buildSpec({ every: '1h' }, { input: '{bad', command: 'x' }, 'every', 'command'), {
    every: '1h',
    command: 'x',
  })
})

test('an environment variable without a value is rejected', () => {
  throws(() => buildSpec(spec, { env: 'PATH' }, 'at', 'command'), /'PATH' must have the form NAME=VALUE/)
})

test.run()
