import { execFileSync } from 'node:child_process'
import { test } from 'uvu'
import { is } from 'uvu/assert'
import { quote } from './shell-words.ts'

const outputOf = (...words: string[]): string =>
  execFileSync('sh', ['-c', quote(words)], { encoding: 'utf8' })

test('the shell passes all words unchanged to the program', () => {
  const words = ['', "it's", '$HOME', 'a  b', 'A=b c', '--x=*', 'two\nlines', '\\']
  is(outputOf('printf', '%s|', ...words), words.map((word) => `${word}|`).join(''))
})

test('NAME=VALUE sets a variable if it comes before the program, whatever characters the value has', () => {
  is(outputOf('A=b', "GREETING=it's  $5", 'printenv', 'A', 'GREETING'), "b\nit's  $5\n")
})

test.run()
