// Tests reading, changing and writing a corosync.conf as data.

import { suite, test } from 'uvu'
import * as assert from 'uvu/assert'
import { CorosyncConf, CorosyncConfError, formatCorosyncConf, parseCorosyncConf } from './corosync-conf.ts'

const sampleText = `# How the ring works
totem {
    version: 2
    token: 3000
    interface {
        mcastport: 5405
    }
    interface {
        # The second link
        linknumber: 1
        mcastport: 5407
    }
}

nodelist {
    node {
        nodeid: 1
        ring0_addr: 10.0.0.1
    }
    node {
        nodeid: 2
        ring0_addr: fd00::2
    }
}

logging {
    logger_subsys {
        subsys: QUORUM
        debug: on
    }
}

quorum {
    device {
        model: net
    }
}
`

function parseSample(): CorosyncConf {
  return parseCorosyncConf(sampleText)
}

const reading = suite('corosync.conf, reading by path')

reading('finds a key in a section', () => {
  assert.is(parseSample().get('totem.token'), '3000')
})

reading('finds a key in a nested section', () => {
  assert.is(parseSample().get('quorum.device.model'), 'net')
})

reading('selects nodes by position', () => {
  assert.is(parseSample().get('nodelist.node.0.ring0_addr'), '10.0.0.1')
  assert.is(parseSample().get('nodelist.node.1.ring0_addr'), 'fd00::2')
})

reading('selects interfaces by link number, which is 0 by default', () => {
  assert.is(parseSample().get('totem.interface.0.mcastport'), '5405')
  assert.is(parseSample().get('totem.interface.1.mcastport'), '5407')
})

reading('selects loggers by subsystem', () => {
  assert.is(parseSample().get('logging.logger_subsys.QUORUM.debug'), 'on')
  assert.is(parseSample().get('logging.logger_subsys.TOTEM.debug'), undefined)
})

reading('returns undefined for a missing key', () => {
  assert.is(parseSample().get('totem.consensus'), undefined)
  assert.is(parseSample().get('nodelist.node.2.nodeid'), undefined)
  assert.is(parseSample().get('resources.watchdog'), undefined)
})

reading('returns the last value of a repeated key, even from another section of the same name', () => {
  const conf = parseCorosyncConf('totem {\ntoken: 1\ntoken: 2\n}\ntotem {\ntoken: 3\n}\n')
  assert.is(conf.get('totem.token'), '3')
})

reading('lists repeated sections in order', () => {
  const ids = parseSample()
    .sections('nodelist.node')
    .map(({ entries }) => entries[0])
  assert.equal(ids, [
    { type: 'key', key: 'nodeid', value: '1' },
    { type: 'key', key: 'nodeid', value: '2' },
  ])
})

reading.run()

const writing = suite('corosync.conf, writing by path')

writing('replaces a value in place and keeps everything else', () => {
  const conf = parseSample().set('nodelist.node.1.ring0_addr', '10.0.0.2')
  assert.is(formatCorosyncConf(conf), sampleText.replace('fd00::2', '10.0.0.2'))
})

writing('appends a new key to its section', () => {
  const conf = parseSample().set('quorum.device.votes', 1)
  assert.is(formatCorosyncConf(conf), sampleText.replace('model: net\n', 'model: net\n        votes: 1\n'))
})

writing('creates missing sections, with the link number or subsystem that selects them', () => {
  const conf = parseCorosyncConf('')

  conf.set('totem.interface.1.mcastport', 5407).set('logging.logger_subsys.CPG.debug', 'on')

  assert.is(
    formatCorosyncConf(conf),
    'totem {\n    interface {\n        linknumber: 1\n        mcastport: 5407\n    }\n}\n' +
      '\nlogging {\n    logger_subsys {\n        subsys: CPG\n        debug: on\n    }\n}\n',
  )
})

writing('adds a node at the next position, and rejects a gap', () => {
  const conf = parseSample().set('nodelist.node.2.nodeid', 3)
  assert.is(conf.get('nodelist.node.2.nodeid'), '3')
  assert.throws(() => conf.set('nodelist.node.4.nodeid', 5), /next free position is nodelist\.node\.3/)
})

writing('removes every line of a key and nothing else', () => {
  const conf = parseCorosyncConf('totem {\ntoken: 1\nversion: 2\ntoken: 3\n}\n')

  assert.is(conf.delete('totem.token'), true)
  assert.is(conf.delete('totem.token'), false)
  assert.is(formatCorosyncConf(conf), 'totem {\n    version: 2\n}\n')
})

writing('rejects values that Corosync would read differently', () => {
  assert.throws(() => parseSample().set('totem.cluster_name', 'a{b'), RangeError)
  assert.throws(() => parseSample().set('totem.cluster_name', 'a\ntoken: 1'), RangeError)
  assert.throws(() => parseSample().set('totem.cluster_name', ' a'), RangeError)
  assert.throws(() => parseSample().set('totem.to:ken', '1'), RangeError)
  assert.throws(() => parseSample().set('totem.cluster_name', 'a'.repeat(500)), RangeError)
})

writing('rejects sections that Corosync could not read, and changes nothing', () => {
  for (const path of ['a{b.c', 'a}\nb.c', 'totem..token', 'logging.logger_subsys.A{B.debug']) {
    const conf = new CorosyncConf()
    assert.throws(() => conf.set(path, 'on'), RangeError)
    assert.equal(conf.entries, [])
  }
})

writing.run()

function catchParseError(text: string): CorosyncConfError {
  try {
    parseCorosyncConf(text)
  } catch (error) {
    if (error instanceof CorosyncConfError) return error
    throw error
  }
  throw new Error(`The parser accepts this text, but must refuse it: ${text}`)
}

test('the parser keeps the order, repeated sections and comments', () => {
  const { entries } = parseCorosyncConf('#  first \nb {\n a: 1\n}\n\na: 2\r\nb {\n}')
  assert.equal(entries, [
    { type: 'comment', text: 'first' },
    { type: 'section', name: 'b', entries: [{ type: 'key', key: 'a', value: '1' }] },
    { type: 'key', key: 'a', value: '2' },
    { type: 'section', name: 'b', entries: [] },
  ])
})

test('the parser ends a key at the first colon', () => {
  assert.is(parseCorosyncConf('nodelist {\nring0_addr:fd00::1\n}').get('nodelist.ring0_addr'), 'fd00::1')
})

test('a line with a brace opens a section even if the brace follows a colon, as in Corosync', () => {
  assert.is(catchParseError('totem {\n  a: b{c\n}').line, 2)
})

test('parsing and formatting keep an empty value', () => {
  const conf = parseCorosyncConf('totem {\n  a:\n}')
  assert.is(conf.get('totem.a'), '')
  assert.is(formatCorosyncConf(conf), 'totem {\n    a:\n}\n')
})

test('formatted text is parsed to the same data', () => {
  const messy =
    '# c\nx: 1\ntotem{\nversion:2\n#inner\n\tinterface {\n}\n interface {\nlinknumber: 1\n}\n}\nlogging {\n}\n'
  const conf = parseCorosyncConf(messy)

  const written = formatCorosyncConf(conf)

  assert.equal(parseCorosyncConf(written).entries, conf.entries)
  assert.is(formatCorosyncConf(parseCorosyncConf(written)), written)
})

test('formatting keeps a no-break space at the end of a value, because Corosync keeps it', () => {
  const conf = parseCorosyncConf('cluster_name: a\u00a0')
  assert.equal(parseCorosyncConf(formatCorosyncConf(conf)).entries, conf.entries)
})

test('formatting does not make a line longer than Corosync can read', () => {
  // Both lines have the maximum of 510 bytes, so indenting them would make them too long.
  const conf = parseCorosyncConf(`totem {\n#${'c'.repeat(509)}\na:${'v'.repeat(508)}\n}`)
  assert.equal(parseCorosyncConf(formatCorosyncConf(conf)).entries, conf.entries)
})

const mistakes = [
  ['totem {\n  version\n}', 2, /"version" is neither "key: value"/],
  ['totem {\n  version: 2\n', 1, /"totem" is never closed/],
  ['totem {\n  interface {\n  version: 2\n}', 1, /"totem" is never closed/],
  ['totem {\n}\n}\n', 3, /No section is open/],
  ['{\n}', 1, /name of the section is missing/],
  ['totem { version: 2\n}', 1, /Put "version: 2" on a separate line/],
  ['totem {\n} x', 2, /separate line/],
  ['totem {\n : 2\n}', 2, /key is missing/],
  [`totem {\n\n a: ${'b'.repeat(510)}\n}`, 3, /510 bytes/],
] as const

for (const [text, line, problem] of mistakes) {
  test(`the error names the line and the mistake: ${JSON.stringify(text.slice(0, 40))}`, () => {
    const error = catchParseError(text)

    assert.is(error.line, line)
    assert.match(error.message, problem)
    assert.match(error.message, new RegExp(`line ${line}:`))
  })
}

test.run()
