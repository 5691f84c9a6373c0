import { execFileSync } from 'node:child_process'
import { test } from 'uvu'
import { is } from 'uvu/assert'
import { quote } from './shell-words.ts'

const runInShell = (...words: string[]): string =>
  execFileSync('sh', ['-c', quote(words)], { encoding: 'utf8' })

test('the shell passes all words to the command unchanged', () => {
  const words = ['', "it's", '$HOME', 'a  b', 'A=b c', '--x=*', 'two\nlines', '\\']
  is(runInShell('printf', '%s|', ...words), words.map((word) => `${word}|`).join(''))
})

test('NAME=VALUE before the command sets a variable, whatever characters the value contains', () => {
  is(runInShell('A=b', "GREETING=it's  $5", 'printenv', 'A', 'GREETING'), "b\nit's  $5\n")
})

test.run()
