// Uses the compiler to find every public function that accepts an `AbortSignal`.

import {
  type Checker,
  type Signature,
  SignatureKind,
  SymbolFlags,
  type Symbol as TsSymbol,
  type Type,
} from 'typescript/sync'
import { inspectPublicApi } from '../docs/public-api.ts'

/** Names of calls, such as `JobClient.work`. */
export interface SignalCalls {
  /** A parameter is a signal. */
  readonly bare: Set<string>

  /** A parameter has the optional property `signal`. */
  readonly inOptions: Set<string>
}

export function findSignalCalls(): SignalCalls {
  return inspectPublicApi((checker, exports) => {
    const symbols = exports.map(({ symbol }) => symbol)
    return new SignalSearch(checker).run(symbols)
  })
}

function splitUnion(type: Type | undefined): readonly Type[] {
  if (type === undefined) return []
  return type.isUnionType() ? type.getTypes() : [type]
}

/** Searches breadth-first from the public exports through members, type arguments, parameters and results. */
class SignalSearch {
  readonly #checker: Checker
  readonly #calls: SignalCalls = { bare: new Set(), inOptions: new Set() }

  /** The types found so far, each with the first path that led to it. The map also serves as the queue. */
  readonly #paths = new Map<Type, string>()

  /** A generic type has endless instances, so we visit each member's declaration only once. */
  readonly #visitedDeclarations = new Set<string>()

  constructor(checker: Checker) {
    this.#checker = checker
  }

  run(exports: readonly TsSymbol[]): SignalCalls {
    for (const symbol of exports) {
      if (symbol.flags & SymbolFlags.Type) {
        this.#enqueue(this.#checker.getDeclaredTypeOfSymbol(symbol), symbol.name)
      }
      if (symbol.flags & SymbolFlags.Value) {
        this.#enqueue(this.#checker.getTypeOfSymbol(symbol), symbol.name)
      }
    }

    for (const [type, path] of this.#paths) this.#visitType(type, path)
    return this.#calls
  }

  #enqueue(union: Type | undefined, path: string): void {
    for (const type of splitUnion(union)) {
      const hasMembers = type.isObjectType() || type.isIntersectionType()
      if (hasMembers && !this.#paths.has(type)) this.#paths.set(type, path)
    }
  }

  #visitType(type: Type, path: string): void {
    if (type.isTypeReference()) {
      for (const argument of this.#checker.getTypeArguments(type)) this.#enqueue(argument, path)
    }

    for (const member of this.#checker.getPropertiesOfType(type)) this.#visitMember(member, path)

    for (const kind of [SignatureKind.Call, SignatureKind.Construct]) {
      for (const signature of this.#checker.getSignaturesOfType(type, kind)) {
        this.#visitSignature(signature, path)
      }
    }
  }

  #visitMember(member: TsSymbol, path: string): void {
    const [declaration] = member.declarations
    const isOurs = declaration !== undefined && !declaration.path.includes('node_modules')
    if (!isOurs || member.name.includes('#')) return

    const location = `${declaration.path} ${declaration.index}`
    if (this.#visitedDeclarations.has(location)) return

    this.#visitedDeclarations.add(location)
    this.#enqueue(this.#checker.getTypeOfSymbol(member), `${path}.${member.name}`)
  }

  #visitSignature(signature: Signature, path: string): void {
    this.#enqueue(this.#checker.getReturnTypeOfSignature(signature), `${path}()`)

    for (const parameter of signature.getParameters()) {
      const type = this.#checker.getTypeOfSymbol(parameter)

      // The constructors of `Replica` and `Lock` take internal objects.
      if (!signature.isConstruct) this.#enqueue(type, `${path}(${parameter.name})`)

      if (this.#isSignal(parameter)) this.#calls.bare.add(path)
      if (splitUnion(type).some((options) => this.#hasSignalOption(options))) this.#calls.inOptions.add(path)
    }
  }

  #isSignal(symbol: TsSymbol): boolean {
    const types = splitUnion(this.#checker.getTypeOfSymbol(symbol))
    return types.some((type) => type.getSymbol()?.name === 'AbortSignal')
  }

  #hasSignalOption(options: Type): boolean {
    const option = this.#checker.getPropertyOfType(options, 'signal')
    return option !== undefined && (option.flags & SymbolFlags.Optional) !== 0 && this.#isSignal(option)
  }
}
