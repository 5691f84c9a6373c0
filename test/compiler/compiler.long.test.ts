// Compiles all cases with the oldest supported TypeScript and with ours, as `tsc --strict` does.

import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'uvu'
import { ok } from 'uvu/assert'
import { type Case, cases as generalCases, prelude } from './cases.ts'
import { rejectionCases, upgradeCases } from './upgrade-cases.ts'

const cases = [...generalCases, ...upgradeCases, ...rejectionCases]

/** A compiler message starts with the offending value's type, truncated to 320 characters. */
const messageLengthMax = 420

const modules = join(import.meta.dirname, '../../node_modules')
const folder = mkdtempSync(join(tmpdir(), 'quorate-compiler-'))
const file = join(folder, 'cases.mts')
const blocks = cases.map(({ code }, index) => `{ // case ${index}\n${code}\n}`)
const lines = [prelude, ...blocks].join('\n').split('\n')

const compilerOptions = {
  strict: true,
  noEmit: true,
  skipLibCheck: true,
  target: 'es2025',
  module: 'nodenext',
  types: ['node'],
  allowImportingTsExtensions: true,
  customConditions: ['@quorate/source'],
}

test.before(() => {
  symlinkSync(modules, join(folder, 'node_modules'))
  writeFileSync(file, lines.join('\n'))
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: [file] }))
})

test.after(() => rmSync(folder, { recursive: true }))

function findProblem(testCase: Case, messages: readonly string[]): string | null {
  const expectedErrors = [testCase.expectedError ?? []].flat()
  if (messages.length !== expectedErrors.length) {
    return `has ${messages.length} errors instead of ${expectedErrors.length}`
  }

  for (const [index, message] of messages.entries()) {
    const expected = expectedErrors[index] as string
    if (!message.split('\n')[0]?.includes(expected)) return `does not say "${expected}" in its first line`
    if (!testCase.mayBeLong && message.length > messageLengthMax) {
      return `has an error of ${message.length} characters`
    }
  }
  return null
}

function checkOutput(output: string): void {
  // `start` is the first line of the case that contains the error, or `undefined` in the prelude.
  const errors = [...output.matchAll(/cases\.mts\((\d+),\d+\): error TS\d+: (.*(?:\n .*)*)/g)].map(
    ([, line, message = '']) => ({
      start: lines.slice(0, Number(line)).findLast((text) => text.startsWith('{ // case ')),
      message,
    }),
  )

  const problems = cases.flatMap((testCase, index) => {
    const messages = errors
      .filter(({ start }) => start === `{ // case ${index}`)
      .map(({ message }) => message)
    const problem = findProblem(testCase, messages)
    return problem === null ? [] : [[`${testCase.name}: ${problem}`, ...messages].join('\n    ')]
  })

  const inPrelude = errors.filter(({ start }) => start === undefined).map(({ message }) => message)
  const report = [...inPrelude, ...problems].join('\n')

  ok(report === '', report)
}

test('TypeScript 7 accepts each correct case, and names each mistake', () => {
  const options = { cwd: folder, encoding: 'utf8', maxBuffer: 2 ** 26 } as const
  checkOutput(spawnSync(join(modules, '.bin/tsc'), ['--pretty', 'false'], options).stdout)
})

test('TypeScript 5.8 does the same', () => {
  const prefix = join(folder, 'old')
  execFileSync('npm', ['install', '--prefer-offline', '--no-audit', '--prefix', prefix, 'typescript@5.8.3'])

  // Unlike tsc, the API can check one file without the sources that it imports.
  const ts = createRequire(`${prefix}/`)('typescript')
  const { options } = ts.convertCompilerOptionsFromJson(compilerOptions, folder)
  const program = ts.createProgram([file], options)
  const errors = program.getSemanticDiagnostics(program.getSourceFile(file))

  checkOutput(ts.formatDiagnostics(errors, ts.createCompilerHost(options)))
})

test.run()
