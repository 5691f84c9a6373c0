import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { buildInput, type JsonSchema, listFields, toFieldId } from './command-input.ts'

const schema: JsonSchema = {
  type: 'object',
  required: ['name'],
  properties: {
    name: { type: 'string' },
    isOpen: { type: 'boolean' },
    tags: { type: 'array' },
    range: { type: 'object', required: ['first'], properties: { first: { type: 'integer' } } },
  },
}

const build = (inputs: Record<string, string>): unknown =>
  buildInput(
    schema,
    new Map(Object.entries(inputs).map(([path, text]) => [toFieldId(path.split('.')), text])),
  )

test('each property gets a field of the matching kind', () => {
  equal(
    listFields(schema).map(({ path, kind, isRequired }) => `${path.join('.')} ${kind} ${isRequired}`),
    ['name text true', 'isOpen choice false', 'tags json false', 'range.first number false'],
  )
})

test('input strings become typed values, and empty optional fields are omitted', () => {
  equal(build({}), { name: '' })
  equal(build({ name: '5', isOpen: 'false', tags: '["a"]', 'range.first': '0' }), {
    name: '5',
    isOpen: false,
    tags: ['a'],
    range: { first: 0 },
  })
})

test.run()
