// Asks the compiler which public calls take a signal.

import {
  type Checker,
  type Symbol as Name,
  SignatureKind,
  SymbolFlags,
  type Type,
} from 'typescript/unstable/sync'
import { inspectPublicApi } from '../docs/public-api.ts'

/** Names of calls, such as `JobClient.work`. */
export interface SignalCalls {
  /** A parameter is a signal. */
  readonly bare: Set<string>
  /** A parameter has the optional property `signal`. */
  readonly inOptions: Set<string>
}

/** Visits the exports of the public entry points, their members, and whatever their calls take and return. */
export function findSignalCalls(): SignalCalls {
  return inspectPublicApi((checker, exports) =>
    search(
      checker,
      exports.map(({ symbol }) => symbol),
    ),
  )
}

const alternatives = (type: Type | undefined): readonly Type[] =>
  type === undefined ? [] : type.isUnionType() ? type.getTypes() : [type]

function search(checker: Checker, exports: readonly Name[]): SignalCalls {
  const calls: SignalCalls = { bare: new Set(), inOptions: new Set() }
  const types = new Map<Type, string>()
  const add = (type: Type | undefined, path: string): void => {
    for (const each of alternatives(type)) {
      if (!types.has(each) && (each.isObjectType() || each.isIntersectionType())) types.set(each, path)
    }
  }
  // A generic type has endless instances, so each declaration is visited only once.
  const seen = new Set<string>()
  const isNew = ({ name, declarations: [at] }: Name): boolean =>
    at !== undefined &&
    !at.path.includes('node_modules') &&
    !name.includes('#') &&
    seen.size < seen.add(`${at.path} ${at.index}`).size
  const isSignal = (name: Name): boolean =>
    alternatives(checker.getTypeOfSymbol(name)).some((type) => type.getSymbol()?.name === 'AbortSignal')
  const hasSignalOption = (type: Type): boolean => {
    const option = checker.getPropertyOfType(type, 'signal')
    return option !== undefined && (option.flags & SymbolFlags.Optional) !== 0 && isSignal(option)
  }

  for (const name of exports) {
    if (name.flags & SymbolFlags.Type) add(checker.getDeclaredTypeOfSymbol(name), name.name)
    if (name.flags & SymbolFlags.Value) add(checker.getTypeOfSymbol(name), name.name)
  }
  for (const [type, path] of types) {
    if (type.isTypeReference()) for (const argument of checker.getTypeArguments(type)) add(argument, path)
    for (const member of checker.getPropertiesOfType(type).filter(isNew)) {
      add(checker.getTypeOfSymbol(member), `${path}.${member.name}`)
    }
    for (const signature of [SignatureKind.Call, SignatureKind.Construct].flatMap((kind) =>
      checker.getSignaturesOfType(type, kind),
    )) {
      add(checker.getReturnTypeOfSignature(signature), `${path}()`)
      for (const parameter of signature.getParameters()) {
        const given = checker.getTypeOfSymbol(parameter)
        // The constructors of `Replica` and `Lock` take internal objects.
        if (!signature.isConstruct) add(given, `${path}(${parameter.name})`)
        if (isSignal(parameter)) calls.bare.add(path)
        if (alternatives(given).some(hasSignalOption)) calls.inOptions.add(path)
      }
    }
  }
  return calls
}
