// `node unnamed-types.js FILE` prints each type that a user can infer from the modules that FILE exports, but
// cannot import from Quorate. It follows properties, results, type arguments, and the parameters of
// callbacks. It needs the JavaScript API of TypeScript 5.

import ts from 'typescript'

const [, , file] = process.argv
const options = {
  strict: true,
  module: ts.ModuleKind.NodeNext,
  target: ts.ScriptTarget.ES2024,
  lib: ['lib.es2024.d.ts'],
}
const program = ts.createProgram([file], options)
const checker = program.getTypeChecker()

const resolve = (symbol) => (symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol)
const listExports = (module) => checker.getExportsOfModule(module).map(resolve)
const findSource = (symbol) => symbol?.declarations?.[0]?.getSourceFile()
const locate = (symbol) => findSource(symbol)?.fileName.replace(/.*node_modules\//, '')
const isForeign = (symbol) => locate(symbol)?.startsWith('@quorate/') === false

const exported = new Set(listExports(program.getSourceFile(file).symbol).flatMap(listExports))

const isImportable = ({ fileName }) =>
  ts.resolveModuleName(
    fileName.replace(/.*node_modules\/(@quorate\/[^/]+)\/dist(.*)\.d\.ts/, '$1/internal$2'),
    file,
    options,
    ts.sys,
  ).resolvedModule

const modules = program
  .getSourceFiles()
  .filter((source) => source.symbol && !isForeign(source.symbol) && isImportable(source))
const named = new Set([...exported, ...modules.flatMap(({ symbol }) => listExports(symbol))])

/** The user has these packages. Pino and Fastify appear only in the user's logger and hand-written routes. */
const userPackages = /^(typescript|@types\/node|zod|pino|fastify[^/]*)\//

/** Returns the name that a declaration needs. The compiler writes out an alias that is not exported. */
function findName({ aliasSymbol, symbol }) {
  const module = findSource(aliasSymbol)?.symbol
  if (module && listExports(module).includes(aliasSymbol)) return aliasSymbol
  return symbol?.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface) ? symbol : undefined
}

const isHidden = ({ name, valueDeclaration: declaration }) =>
  /^(#|__)/.test(name) ||
  (declaration && ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier)

/**
 * Yields the types that `type` leads to, as `[path, type, isInput]`. An input is a value that the user
 * writes, and so infers nothing from. Each step into a parameter swaps inputs and outputs.
 */
function* follow(path, type, isInput) {
  const isReference = type.objectFlags & ts.ObjectFlags.Reference
  for (const argument of isReference ? checker.getTypeArguments(type) : (type.aliasTypeArguments ?? [])) {
    yield [`${path}<>`, argument, isInput]
  }

  if (isForeign(findName(type))) return
  if (type.isUnionOrIntersection()) return yield* type.types.map((member) => [path, member, isInput])

  for (const property of type.getProperties()) {
    if (!isForeign(property) && !isHidden(property)) {
      yield [`${path}.${property.name}`, checker.getTypeOfSymbol(property), isInput]
    }
  }
  for (const indexInfo of checker.getIndexInfosOfType(type)) yield [`${path}[]`, indexInfo.type, isInput]

  for (const signature of type.getCallSignatures()) {
    yield [`${path}()`, signature.getReturnType(), isInput]
    for (const parameter of signature.parameters) {
      yield [`${path}(${parameter.name})`, checker.getTypeOfSymbol(parameter), !isInput]
    }
  }
}

const values = [...exported].filter(({ flags }) => flags & ts.SymbolFlags.Value)
if (values.length === 0) throw new Error(`${file} exports no modules`)
const queue = values.map((value) => [value.name, checker.getTypeOfSymbol(value), false])

/** Generic types have endless instances, so only the first few of each declaration count. */
const instancesMax = 3
const instances = { input: new Map(), output: new Map() }

for (const [path, nullable, isInput] of queue) {
  const type = nullable.isUnion() && !nullable.aliasSymbol ? checker.getNonNullableType(nullable) : nullable
  if (!(type.flags & ts.TypeFlags.StructuredType)) continue

  const symbol = type.aliasSymbol ?? type.symbol
  const key = symbol && !isForeign(symbol) ? (symbol.declarations?.[0] ?? symbol) : type
  const instancesByKey = isInput ? instances.input : instances.output
  const seen = instancesByKey.get(key) ?? []
  if (seen.includes(type) || seen.length === instancesMax) continue
  instancesByKey.set(key, [...seen, type])

  const name = isInput ? undefined : findName(type)
  // A member of a namespace is named through it.
  if (name && !named.has(name) && !named.has(name.parent) && !userPackages.test(locate(name))) {
    console.log(`${name.name} of ${locate(name)} has no name in ${path}`)
  }

  queue.push(...follow(path, type, isInput))
}
