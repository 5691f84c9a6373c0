import { spawnSync } from 'node:child_process'
import { test } from 'uvu'
import { equal, match, ok } from 'uvu/assert'
import { listCommands } from './command-line.ts'
import { createManPages } from './man-pages.ts'

const commands = await listCommands()
const pages = await createManPages(new Date(0))

const stripWhitespace = (text: string): string => text.replaceAll(/\s+/g, '')

const testWithGroff = spawnSync('groff', ['--version']).error === undefined ? test : test.skip

test('each command has a man page', () => {
  ok(commands.length > 60)
  for (const { name } of commands) match(pages.get(`${name.replaceAll(' ', '-')}.1`) ?? '', /^\.TH QUORATE/)
})

testWithGroff(
  'groff renders each page without warnings, with the same options and examples as --help',
  () => {
    for (const { name, command, help } of commands) {
      const input = pages.get(`${name.replaceAll(' ', '-')}.1`) ?? ''

      const { stdout, stderr } = spawnSync('groff', ['-man', '-Tutf8', '-ww', '-P-cbou'], {
        input,
        encoding: 'utf8',
      })
      equal([name, stderr], [name, ''])

      const options = command.createHelp().visibleOptions(command)
      for (const part of [...options.map(({ flags }) => flags), help.split('\nExamples:\n')[1] ?? '']) {
        match(stripWhitespace(stdout), stripWhitespace(part), `${name}: ${part}`)
      }
    }
  },
)

test.run()
