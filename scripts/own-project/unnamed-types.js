// `node unnamed-types.js FILE` prints each type that a user can infer from the modules that FILE exports, but
// cannot import from Quorate. It follows properties, results, type arguments, and the parameters of
// callbacks. It needs the JavaScript API of TypeScript 5.

import ts from 'typescript'

const [, , file] = process.argv
const options = {
  strict: true,
  module: ts.ModuleKind.NodeNext,
  target: ts.ScriptTarget.ES2023,
  lib: ['lib.es2023.d.ts'],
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
  .filter((each) => each.symbol && !isForeign(each.symbol) && isImportable(each))
const named = new Set([...exported, ...modules.flatMap(({ symbol }) => listExports(symbol))])
/**
 * The user has these packages. Pino and Fastify appear only in the user's own logger and hand-written routes.
 */
const usersOwn = /^(typescript|@types\/node|zod|pino|fastify[^/]*)\//

/**
 * Returns the name that a declaration needs. The compiler writes out an alias that its module does not
 * export.
 */
function findName({ aliasSymbol, symbol }) {
  const module = findSource(aliasSymbol)?.symbol
  if (module && listExports(module).includes(aliasSymbol)) return aliasSymbol
  return symbol?.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface) ? symbol : undefined
}

const isHidden = ({ name, valueDeclaration: declaration }) =>
  /^(#|__)/.test(name) ||
  (declaration && ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier)

/**
 * Yields the next types as `[way, type, isGiven]`. The user writes a given value, and so infers nothing from
 * it.
 */
function* follow(way, type, isGiven) {
  const isReference = type.objectFlags & ts.ObjectFlags.Reference
  for (const each of isReference ? checker.getTypeArguments(type) : (type.aliasTypeArguments ?? [])) {
    yield [`${way}<>`, each, isGiven]
  }
  if (isForeign(findName(type))) return
  if (type.isUnionOrIntersection()) return yield* type.types.map((each) => [way, each, isGiven])
  for (const each of type.getProperties()) {
    if (!isForeign(each) && !isHidden(each)) {
      yield [`${way}.${each.name}`, checker.getTypeOfSymbol(each), isGiven]
    }
  }
  for (const each of checker.getIndexInfosOfType(type)) yield [`${way}[]`, each.type, isGiven]
  for (const signature of type.getCallSignatures()) {
    yield [`${way}()`, signature.getReturnType(), isGiven]
    for (const each of signature.parameters) {
      yield [`${way}(${each.name})`, checker.getTypeOfSymbol(each), !isGiven]
    }
  }
}

const values = [...exported].filter(({ flags }) => flags & ts.SymbolFlags.Value)
if (values.length === 0) throw new Error(`${file} exports no modules`)
const queue = values.map((each) => [each.name, checker.getTypeOfSymbol(each), false])
/** Generic types have endless instances, so only the first few of each declaration count. */
const instancesMax = 3
const instances = [new Map(), new Map()]
for (const [way, nullable, isGiven] of queue) {
  const type = nullable.isUnion() && !nullable.aliasSymbol ? checker.getNonNullableType(nullable) : nullable
  if (!(type.flags & ts.TypeFlags.StructuredType)) continue
  const symbol = type.aliasSymbol ?? type.symbol
  const key = symbol && !isForeign(symbol) ? (symbol.declarations?.[0] ?? symbol) : type
  const seen = instances[Number(isGiven)].get(key) ?? []
  if (seen.includes(type) || seen.length === instancesMax) continue
  instances[Number(isGiven)].set(key, [...seen, type])
  const name = isGiven ? undefined : findName(type)
  // A member of a namespace is named through it.
  if (name && !named.has(name) && !named.has(name.parent) && !usersOwn.test(locate(name))) {
    console.log(`${name.name} of ${locate(name)} has no name in ${way}`)
  }
  queue.push(...follow(way, type, isGiven))
}
