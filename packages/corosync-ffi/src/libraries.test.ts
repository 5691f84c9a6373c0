// Compares the prototypes with Debian's headers. `npm test` unpacks them on a host with apt. Elsewhere, the
// tests are skipped without them.

import { readFileSync } from 'node:fs'
import { explainMissingHeader, findHeader } from '@quorate/test-support/unpack-corosync'
import { test } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { libcmap, libcpg, libquorum, libvotequorum } from './libraries.ts'
import { parsePrototype } from './prototypes.ts'

const headers = [
  { library: libcmap, header: 'cmap.h' },
  { library: libcpg, header: 'cpg.h' },
  { library: libquorum, header: 'quorum.h' },
  { library: libvotequorum, header: 'votequorum.h' },
] as const

/** Functions that our tables leave out, with the reasons. */
const omitted: Readonly<Record<string, RegExp>> = {
  // These functions handle one type each. cmap_get and cmap_set handle all types.
  'cmap.h': /^cmap_[gs]et_/,
  // Corosync removed cpg_zcb_* (zero-copy) after 3.1. cpg_initialize takes no callback for ring changes.
  'cpg.h': /^cpg_(zcb_|initialize$)/,
  // quorum_initialize uses model V0, which does not report the ring.
  'quorum.h': /^quorum_initialize$/,
  // `VoteQuorum` only reads votes. Notifications come from libquorum; votes are set with Corosync's tools.
  'votequorum.h': /^votequorum_(set|track|qdevice)/,
}

const normalize = (text: string): string =>
  text
    .replace(/\/\*[\s\S]*?\*\//g, ' ')
    .replace(/\s+/g, ' ')
    .replace(/ ?([(),;]) ?/g, '$1')

function declaredFunctions(header: string): string[] {
  return [...normalize(header).matchAll(/cs_error_t (\w+)\(/g)].map(([, name]) => name ?? '')
}

for (const { library, header } of headers) {
  const file = findHeader(header) ?? ''
  const headerTest = file === '' ? test.skip : test
  if (file === '') console.log(explainMissingHeader(header))

  headerTest(`every prototype is in ${header}, word for word`, () => {
    const declarations = normalize(readFileSync(file, 'utf8'))
    for (const prototype of library.table.prototypes) {
      ok(declarations.includes(`${normalize(prototype)};`), `not in ${header}: ${prototype}`)
    }
  })

  headerTest(`every function in ${header} is in the table, unless it is deliberately omitted`, () => {
    const functions = library.table.prototypes.filter((prototype) => !prototype.startsWith('typedef'))
    const bound = functions.map((prototype) => parsePrototype(prototype).name)
    const declared = declaredFunctions(readFileSync(file, 'utf8'))
    const expected = declared.filter((name) => omitted[header]?.test(name) === false)

    equal([...bound].sort(), [...expected].sort())
  })
}

const mappings = [
  {
    header: 'cpg.h',
    names: /(?<=cs_error_t )cpg_\w+|cpg_\w+_fn\b|\bCPG_(?!\w*MAX)\w+/g,
  },
  {
    header: 'cmap.h',
    names: /cmap_(track|init|dispatch)\w*(?=\()|cmap_notify_\w+|CMAP_(TRACK|MAP)_\w+/g,
  },
] as const

for (const { header, names } of mappings) {
  const file = findHeader(header) ?? ''
  const headerTest = file === '' ? test.skip : test

  headerTest(`the manual maps the calls, callbacks and flags of ${header}`, () => {
    const page = readFileSync(new URL('../../../docs/reference/bindings.md', import.meta.url), 'utf8')
    const declared = normalize(readFileSync(file, 'utf8')).match(names)

    equal(
      declared?.filter((name) => !page.includes(`\`${name}\``)),
      [],
    )
  })
}

test('no table has a duplicate prototype', () => {
  for (const { library } of headers) {
    const names = library.table.prototypes.map((prototype) => parsePrototype(prototype).name)
    equal(names, [...new Set(names)])
  }
})

test.run()
