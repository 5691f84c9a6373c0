// libc stands in for Corosync's libraries: abs(3) returns its argument as a status, and qsort(3) calls back.

import { createRequire } from 'node:module'
import { test } from 'uvu'
import { equal, instance, is, match, throws } from 'uvu/assert'
import { CorosyncError, statuses } from './errors.ts'
import { Library } from './library.ts'
import { parsePrototype } from './prototypes.ts'

const missing = new Library({
  soname: 'libquorate-does-not-exist.so.1',
  debianPackage: 'libquorate1',
  prototypes: ['int abs (int n)'],
})

const libc = new Library({
  soname: 'libc.so.6',
  debianPackage: 'libc6',
  prototypes: [
    'int abs (int n)',
    'int quorate_does_not_exist (int n)',
    'void qsort (void *base, size_t count, size_t size, void *compare)',
    'typedef int (*compare_fn_t) (const void *a, const void *b)',
  ],
})

function catchError(run: () => unknown): CorosyncError {
  try {
    run()
  } catch (error) {
    instance(error, CorosyncError)
    return error as CorosyncError
  }
  throw new Error('It did not fail.')
}

test('the first use of a missing library fails with LIBRARY_MISSING and names the package', () => {
  const error = catchError(() => missing.call('abs', 1))

  equal([error.code, error.call], ['LIBRARY_MISSING', 'abs'])
  match(error.message, 'libquorate-does-not-exist.so.1')
  match(error.message, 'apt-get install libquorate1')
  instance(error.cause, Error)
})

test('if koffi cannot be loaded, the error names its cause, without advice to install the library', async () => {
  const { cache, resolve } = createRequire(import.meta.url)
  const koffi = cache[resolve('koffi')] as NodeJS.Module
  const { exports } = koffi
  const get = (): never => {
    throw new Error('no native module')
  }

  // This copy of the package has not loaded koffi yet.
  const specifier = './library.ts?without-koffi'
  const other = (await import(specifier)) as { Library: typeof Library }
  Object.defineProperty(koffi, 'exports', { get, configurable: true })

  try {
    throws(
      () => new other.Library(libc.table).call('abs', 1),
      /^Cannot load koffi.* The cause: no native module$/,
    )
  } finally {
    Object.defineProperty(koffi, 'exports', { value: exports })
  }
})

test('a call on another thread also fails with LIBRARY_MISSING if the library is missing', async () => {
  const error = await missing.callOnThread('abs', 1).catch((reason: unknown) => reason)
  is((error as CorosyncError).code, 'LIBRARY_MISSING')
})

test('a missing function of an installed library fails with LIBRARY_MISSING, without advice to install it', () => {
  const error = catchError(() => libc.native('quorate_does_not_exist'))
  is(error.code, 'LIBRARY_MISSING')
  match(error.message, 'Another version of Corosync has it')
})

test('a function without a known prototype cannot be called', () => {
  throws(() => libc.call('labs', 1), /labs is not in the table of libc\.so\.6/)
})

test('a call returns for CS_OK and throws for any other status', () => {
  libc.call('abs', statuses.CS_OK)

  const error = catchError(() => libc.call('abs', statuses.CS_ERR_ACCESS))
  equal([error.code, error.call], ['CS_ERR_ACCESS', 'abs'])
})

test('a call on another thread also throws for any status but CS_OK', async () => {
  await libc.callOnThread('abs', statuses.CS_OK)
  const error = await libc.callOnThread('abs', statuses.CS_ERR_TRY_AGAIN).catch((reason: unknown) => reason)

  is((error as CorosyncError).code, 'CS_ERR_TRY_AGAIN')
})

test('a native function returns its status', () => {
  is(libc.native('abs')(-6), 6)
})

test('C code calls the first handler of a callback type, and later handlers are ignored', () => {
  let calls = 0

  const compare = libc.callback('compare_fn_t', () => {
    calls++
    return 0
  })
  is(
    libc.callback('compare_fn_t', () => {}),
    compare,
  )

  // Sorting two items of four bytes takes one comparison.
  libc.native('qsort')(new Uint32Array(2), 2, 4, compare)
  is(calls, 1)
})

test('two copies of this package can be loaded in one process', async () => {
  // The specifier is in a variable, because TypeScript rejects a literal that names an unknown module.
  const specifier = './library.ts?copy'
  const other = (await import(specifier)) as { Library: typeof Library }
  is(other.Library === Library, false)

  const prototypes = ['int abs (int n)', 'typedef void (*f_t) (struct cpg_ring_id ring_id)']
  for (const Copy of [Library, other.Library]) {
    const library = new Copy({ ...libc.table, prototypes })
    library.call('abs', 1)
    library.callback('f_t', () => {})
  }
})

// Parsing prototypes

test('a prototype is parsed into its name, result and argument types', () => {
  equal(parsePrototype('cs_error_t cpg_leave (cpg_handle_t handle, const struct cpg_name *group)'), {
    name: 'cpg_leave',
    result: 'int',
    parameters: ['uint64_t', 'void *'],
  })
})

test('a callback typedef can span several lines', () => {
  const source = `typedef void (*cpg_totem_confchg_fn_t) (
    cpg_handle_t handle,
    struct cpg_ring_id ring_id,
    uint32_t member_list_entries, const uint32_t *member_list)`

  equal(parsePrototype(source), {
    name: 'cpg_totem_confchg_fn_t',
    result: 'void',
    parameters: ['uint64_t', 'struct cpg_ring_id', 'uint32_t', 'void *'],
  })
})

test('a type can have several words, and a space can follow the last parameter', () => {
  const source = 'cs_error_t quorum_trackstart (quorum_handle_t handle, unsigned int flags )'
  equal(parsePrototype(source).parameters, ['uint64_t', 'uint32_t'])
})

test('arrays and pointers to pointers are parsed as `void *`', () => {
  equal(parsePrototype('cs_error_t f (void **context, uint32_t list[])').parameters, ['void *', 'void *'])
})

test('an unknown type is rejected, and the error names it', () => {
  throws(() => parsePrototype('cs_error_t f (wchar_t letter)'), /The C type "wchar_t" is unknown/)
  throws(() => parsePrototype('ptrdiff_t f (int n)'), /The C type "ptrdiff_t" is unknown/)
  throws(() => parsePrototype('void *f (int n)'), /The C type "void \*" is unknown/)
})

test('an unknown structure that is passed by value is rejected', () => {
  throws(() => parsePrototype('int f (struct cpg_name name)'), /"struct cpg_name" is unknown/)
})

test('a string that is not a prototype is rejected', () => {
  throws(() => parsePrototype('cpg_leave'), /not a C prototype: cpg_leave/)
})

test.run()
