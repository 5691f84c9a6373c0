// Parses C prototypes into the types that koffi, our FFI library, needs for a call. This lets libraries.ts
// quote Corosync's headers verbatim. It is not a general C parser: it knows only the types that we use, and
// treats every pointer as `void *`.
//
// koffi's own parser accepts neither `struct` nor an array parameter. It also needs Corosync's types under
// global names, which a second copy of this package could not declare again.

/** The signature of a C function or callback. Each type is a koffi type name or a key of `structLayouts`. */
export interface Prototype {
  readonly name: string
  readonly result: string
  readonly parameters: readonly string[]
}

/** The koffi type of each field, in the order of declaration. */
type StructLayout = Readonly<Record<string, string>>

/** Maps C types to their names in koffi. */
const scalarTypes: Readonly<Record<string, string>> = {
  void: 'void',
  int: 'int',
  'unsigned int': 'uint32_t',
  'unsigned long': 'ulong',
  int32_t: 'int32_t',
  uint32_t: 'uint32_t',
  size_t: 'size_t',
  ssize_t: 'long',
  socklen_t: 'uint32_t',
  cmap_notify_fn_t: 'void *',
}

const enumTypes = new Set([
  'cs_error_t',
  'cs_dispatch_flags_t',
  'cpg_guarantee_t',
  'cpg_iteration_type_t',
  'cpg_model_t',
  'quorum_model_t',
  'cmap_map_t',
  'cmap_value_types_t',
])

const ringIdLayout: StructLayout = { nodeid: 'uint32_t', seq: 'uint64_t' }

/** The structs that are passed by value. */
export const structLayouts: Readonly<Record<string, StructLayout>> = {
  'struct cpg_ring_id': ringIdLayout,
  'struct quorum_ring_id': ringIdLayout,
  'struct cmap_notify_value': { type: 'int', len: 'size_t', data: 'void *' },
}

/** Matches both `RESULT NAME (PARAMETERS)` and `typedef RESULT (*NAME) (PARAMETERS)`. */
const prototypePattern = /^(?:typedef )?(?<result>.+?) ?(?:\(\*)?(?<name>\b\w+)\)? ?\((?<parameters>.*)\)$/

/**
 * Parses a prototype such as `cs_error_t cpg_finalize (cpg_handle_t handle)`, or the typedef of a callback.
 *
 * @throws {Error} if `source` is not a prototype, or uses an unknown type
 */
export function parsePrototype(source: string): Prototype {
  const normalized = source.replace(/\s+/g, ' ').trim()

  const { result, name, parameters } = prototypePattern.exec(normalized)?.groups ?? {}
  if (result === undefined || name === undefined || parameters === undefined) {
    throw new Error(`This is not a C prototype: ${normalized}`)
  }

  return {
    name,
    result: translateType(result),
    parameters: parameters.split(',').map(parseParameterType),
  }
}

/** Returns the type of a named parameter, such as `size_t` for `size_t msg_len`. */
function parseParameterType(parameter: string): string {
  const isPointer = parameter.includes('*') || parameter.includes('[')
  if (isPointer) return 'void *'

  const withoutName = parameter.trim().replace(/\s*\w+$/, '')
  return translateType(withoutName)
}

function translateType(cType: string): string {
  if (cType.endsWith('_handle_t')) return 'uint64_t'
  if (enumTypes.has(cType)) return 'int'
  if (cType in structLayouts) return cType

  const scalarType = scalarTypes[cType]
  if (scalarType === undefined) throw new Error(`The C type "${cType}" is unknown. Add it to prototypes.ts.`)
  return scalarType
}
