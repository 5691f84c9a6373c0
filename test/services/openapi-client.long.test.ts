// A client that `openapi-typescript` generates from the OpenAPI document of `quorate serve` has a type for
// each input and result.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { DevGroup } from '@quorate/server'
import { service } from 'quorate'
import { suite } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { readPaths } from '../support/openapi.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { run, tool } from '../support/tools.ts'

interface Operation {
  readonly operationId?: string
  readonly requestBody?: object
}

const test = suite<{ paths: Record<string, Record<string, Operation>>; folder: string }>('OpenAPI client')

test.before(async (context) => {
  await using group = await DevGroup.open(service, { log: null })
  context.paths = await readPaths(group.url(1))
  const servedDocument = (await (await fetch(`${group.url(1)}/openapi.json`)).json()) as object
  const document = JSON.stringify({ ...servedDocument, paths: context.paths })

  context.folder = temporaryFolder('openapi')
  writeFileSync(join(context.folder, 'openapi.json'), document)
})

test('each operation has a unique operationId', ({ paths }) => {
  const ids = Object.values(paths).flatMap((methods) =>
    Object.values(methods).map((operation) => operation.operationId),
  )

  equal(
    ids.filter((id, i) => !id || ids.indexOf(id) !== i),
    [],
  )
})

/** Each check is `true`, or else names the path, so that the compiler's message shows it. */
const checks = `import type { paths } from './api.ts'

type Json<Part> = NonNullable<Part> extends { content: { 'application/json': infer Body } } ? Body : unknown

/** False for unknown, any and never, and for an array or a page of these. */
type IsTyped<T> = unknown extends T ? false
  : [T] extends [never] ? false
  : [T] extends [readonly (infer Item)[] | { items: readonly (infer Item)[] }] ? IsTyped<Item>
  : true

type Input<Call extends { requestBody?: unknown }, Path> = IsTyped<Json<Call['requestBody']>> extends true ? true : { untypedInput: Path }

// An operation without a result responds with an empty object.
type Result<Call extends { responses: { 200: unknown } }, Path, Body = Json<Call['responses'][200]>> =
  [Body] extends [Record<string, never>] ? true
  : IsTyped<Body['result' & keyof Body]> extends true ? true
  : { untypedResult: Path }
`

test('the generated client compiles, and all commands and queries have typed inputs and results', async ({
  paths,
  folder,
}) => {
  const lines = Object.entries(paths)
    .filter(([path]) => /^\/(commands|queries)\//.test(path))
    .flatMap(([path, methods]) =>
      Object.entries(methods).flatMap(([method, { requestBody }]) =>
        (requestBody === undefined ? ['Result'] : ['Input', 'Result']).map(
          (check) => `true satisfies ${check}<paths['${path}']['${method}'], '${path}'>`,
        ),
      ),
    )

  ok(lines.length > 0)

  const compilerOptions = { strict: true, noEmit: true, module: 'nodenext', lib: ['ES2025'], types: [] }
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions }))
  writeFileSync(join(folder, 'checks.ts'), [checks, ...lines].join('\n'))

  await run(tool('openapi-typescript'), ['openapi.json', '--output', 'api.ts'], folder)
  await run(tool('tsc'), ['-p', '.'], folder)
})

test.run()
