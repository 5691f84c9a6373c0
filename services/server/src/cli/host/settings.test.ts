import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { parseSettings } from './settings.ts'

test('variables have the values that systemd gives them', () => {
  const text = String.raw`# COMMENT=1
;ALSO=1
export SHELL_ONLY=1
  BARE = a #b $c "d"\\e${'  '}
CONTINUED=one \
two
SINGLE='a\n
B=2'
DOUBLE="a\"b\n\$"
EMPTY=
TWICE=first
TWICE=last`

  equal(parseSettings(text), {
    BARE: 'a #b $c "d"\\e',
    CONTINUED: 'one two',
    SINGLE: 'a\\n\nB=2',
    DOUBLE: 'a"b\\n$',
    EMPTY: '',
    TWICE: 'last',
  })
})

test('text after a closing quote belongs to the value, as it does for systemd', () => {
  equal(parseSettings(`A="/srv/"data\nB='a' "b"\nC="/srv" # note\nD="d"  \n`), {
    A: '/srv/data',
    B: 'ab',
    C: '/srv# note',
    D: 'd',
  })
})

test('a carriage return ends a line, as it does for systemd', () => {
  equal(parseSettings('A=1\r# B=2\rC=3\r'), { A: '1', C: '3' })
})

test.run()
