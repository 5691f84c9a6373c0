// The public entry points, and a report of their exports. The report is committed, so that a change shows in
// a diff.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { packageFolders, root } from '@quorate/test-support/workspace'
import type { Node } from 'typescript/ast'
import {
  API,
  type Checker,
  SignatureKind,
  SymbolFlags,
  type Symbol as TsSymbol,
  type Type,
} from 'typescript/sync'
import { wrapType } from './wrap-type.ts'

/** Whether docs/reference/compatibility.md promises an entry point, such as `@quorate/core/ports`. */
export const isPublic = (entryPoint: string): boolean =>
  !/\/internal\b|^@quorate\/(corosync-ffi|page|privileged|util)\b|^quorate\b/.test(entryPoint)

/** Returns the source file of each public entry point, by its name. */
export function listEntryPoints(): (readonly [name: string, file: string])[] {
  return packageFolders.flatMap((folder) => {
    const { name, exports } = JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'))
    return Object.entries<Record<string, string>>(exports)
      .map(([path, files]) => [join(name, path), join(root, folder, `${files['@quorate/source']}`)] as const)
      .filter(([entryPoint]) => isPublic(entryPoint))
  })
}

interface PublicExport {
  readonly entryPoint: string
  readonly name: string
  readonly symbol: TsSymbol
}

/** Starts the compiler, calls `inspect`, and stops the compiler again. */
export function inspectPublicApi<T>(inspect: (checker: Checker, exports: readonly PublicExport[]) => T): T {
  const api = new API({ cwd: root })
  try {
    const [project] = api.createSnapshot({ openProjects: [join(root, 'tsconfig.json')] }).getProjects()
    const { checker, program } = project as NonNullable<typeof project>

    const exports = listEntryPoints().flatMap(([entryPoint, file]) => {
      const module = checker.getSymbolAtLocation(program.getSourceFile(file) as Node) as TsSymbol
      return checker.getExportsOfModule(module).map((symbol) => ({
        entryPoint,
        name: symbol.name,
        symbol: symbol.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol,
      }))
    })

    return inspect(checker, exports)
  } finally {
    api.close()
  }
}

/** The compiler's `TypeFormatFlags`. */
const formats = { noTruncation: 1, aliasesOfAnyScope: 1 << 14, inTypeAlias: 1 << 23 }

/** The inferred type of a whole service fills pages. The types of its client show the same changes. */
const serviceTypes = /^@quorate\/(jobs|locks|store)$/
const serviceTypeLengthMax = 1_500

/** Returns one paragraph for each export, in which each member starts a line. */
export function describePublicApi(): string {
  const paragraphs = inspectPublicApi((checker, exports) =>
    exports.map(({ entryPoint, name, symbol }) => {
      const members = describeExport(checker, symbol).map((member) =>
        serviceTypes.test(entryPoint) && member.length > serviceTypeLengthMax
          ? member.replace(/: .*/, ': (inferred from the machine)')
          : member,
      )
      return [`${entryPoint} ${name}`, ...members.flatMap((member) => wrapType(member, '  '))].join('\n')
    }),
  )

  return `Generated from the code. To update it, run: npm run docs -- --reference\n\n${paragraphs.sort().join('\n')}\n`
}

function describeExport(checker: Checker, symbol: TsSymbol): string[] {
  const print = (type: Type | undefined, format = 0): string =>
    checker.typeToString(type as Type, undefined, formats.noTruncation | formats.aliasesOfAnyScope | format)

  const printMember = (member: TsSymbol): string => {
    // The compiler's name for a member such as `[Symbol.dispose]` ends with an unstable number.
    const name = member.name.replace(/^.*@(\w+)@\d+$/, '[$1]')
    const optional = member.flags & SymbolFlags.Optional ? '?' : ''
    return `${name}${optional}: ${print(checker.getTypeOfSymbol(member))}`
  }

  const isInternal = (member: TsSymbol): boolean =>
    member.getJsDocTags(checker).some(({ name }) => name === 'internal')

  const printMembers = (type: Type): string[] =>
    checker
      .getPropertiesOfType(type)
      .filter(
        ({ name, declarations: [declaration] }) =>
          !name.includes('#') && name !== 'prototype' && !declaration?.path.includes('node_modules'),
      )
      .filter((member) => !isInternal(member))
      .map(printMember)
      .sort()

  const lines: string[] = []
  if (symbol.flags & SymbolFlags.Class) {
    const type = checker.getTypeOfSymbol(symbol) as Type
    for (const signature of checker.getSignaturesOfType(type, SignatureKind.Construct)) {
      lines.push(`value: new (${signature.getParameters().map(printMember).join(', ')})`)
    }
    lines.push(...printMembers(type).map((member) => `static ${member}`))
  } else if (symbol.flags & SymbolFlags.Value) {
    lines.push(`value: ${print(checker.getTypeOfSymbol(symbol))}`)
  }

  if (symbol.flags & SymbolFlags.TypeAlias) {
    lines.push(`type: ${print(checker.getDeclaredTypeOfSymbol(symbol), formats.inTypeAlias)}`)
  } else if (symbol.flags & SymbolFlags.Type) {
    lines.push(...printMembers(checker.getDeclaredTypeOfSymbol(symbol) as Type).map((member) => `.${member}`))
  }

  return lines
}
