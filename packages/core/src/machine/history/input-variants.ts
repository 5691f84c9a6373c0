// The group can switch to a new version of its machine while a command is in flight, so the submitting node
// parses the input with the schema of every version that might apply it. Each distinct result is a variant,
// which travels with the list of versions that produced it.

import { isDeepStrictEqual } from 'node:util'
import type { Machine } from '../define/machine.ts'
import { catchParseError, needsNewerSchema } from '../define/newer-inputs.ts'

interface Variant {
  readonly input: unknown
  readonly versions: number[]
}

/** Each version appears either in a variant or among the errors. */
interface ParsedVariants {
  readonly variants: readonly Variant[]
  readonly errorsByVersion: ReadonlyMap<number, unknown>
}

interface InputParser {
  /** Parses the input with one version's schema, and throws if it is invalid. */
  parse(machine: Machine): unknown

  /** Creates the error for a version that is older than the one for which the input was written. */
  tooOldError(version: number): unknown
}

/** @param machines the versions that might apply the command, oldest first */
export function parseVariants(
  rawInput: unknown,
  machines: readonly Machine[],
  parser: InputParser,
): ParsedVariants {
  const results = machines.map((machine) => ({
    version: machine.version,
    result: catchParseError(() => parser.parse(machine)),
  }))
  const newestResult = results.at(-1)?.result

  const variants: Variant[] = []
  const errorsByVersion = new Map<number, unknown>()

  for (const { version, result } of results) {
    const hasNewerVersion = newestResult !== undefined && result !== newestResult

    if (hasNewerVersion && needsNewerSchema(rawInput, result, newestResult)) {
      errorsByVersion.set(version, parser.tooOldError(version))
    } else if (result.ok) {
      addVariant(variants, result.parsed, version)
    } else {
      errorsByVersion.set(version, result.error)
    }
  }

  return { variants, errorsByVersion }
}

function addVariant(variants: Variant[], input: unknown, version: number): void {
  const existing = variants.find((variant) => isDeepStrictEqual(variant.input, input))
  if (existing === undefined) variants.push({ input, versions: [version] })
  else existing.versions.push(version)
}
