import { execFileSync } from 'node:child_process'
import { chmodSync, mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { pathsBelow, root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { isExposed, listWithCopies, protectSettings } from './secrets.ts'

const folder = temporaryFolder('secrets')
const readMode = (path: string): number => statSync(path).mode & 0o777

function write(name: string, mode: number): string {
  const path = join(folder, name)
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
  writeFileSync(path, 'SECRET=1\n')
  chmodSync(path, mode)
  return path
}

/** Runs the statement of the Debian package that does the same as `protectSettings`. */
function protectAsPackage(path: string): void {
  const script = readFileSync(join(root, 'debian/quorate.postinst'), 'utf8')
  const [statement = 'false'] = /find -L \/etc\/default .*?\+$/ms.exec(script) ?? []
  const command = statement.replace('/etc/default', dirname(path)).replaceAll('root', `${process.getuid?.()}`)
  execFileSync('sh', ['-ec', command])
}

for (const protect of [protectSettings, protectAsPackage]) {
  test(`${protect.name} makes the settings and their copies private, but keeps deliberate group access`, () => {
    const other = write('default/quorate-other', 0o644)

    for (const mode of [0o644, 0o666, 0o602, 0o640, 0o600]) {
      const paths = ['', '~', '.dpkg-old'].map((suffix) => write(`default/quorate${suffix}`, mode))
      protect(`${paths[0]}`)
      for (const path of paths) {
        is(readMode(path), mode === 0o640 ? mode : 0o600)
        is(readFileSync(path, 'utf8'), 'SECRET=1\n')
      }
    }

    is(readMode(other), 0o644)
  })
}

test('missing settings are created, so that a secret is private when it is added later', () => {
  const path = join(folder, 'new')

  equal(listWithCopies(path), [])
  equal(protectSettings(path), [])

  execFileSync('sh', ['-ec', `umask 0; echo SECRET=1 >>${path}; sed -i s/1/2/ ${path}`])
  is(readMode(path), 0o600)
})

test('a file is exposed only if all users can reach and open it', () => {
  const link = join(folder, 'link')
  symlinkSync('/etc/passwd', link)

  const paths = ['/etc/passwd', link, '/etc/shadow', write('closed/key', 0o644), join(folder, 'missing')]

  // Only /etc/passwd and the link to it are exposed. The key is readable, but its folder is private.
  equal(paths.map(isExposed), [true, true, false, false, false])
})

test('every documented command that redirects tokens or stored values into a file sets the umask', () => {
  const commands = pathsBelow('.', '.md').flatMap(
    (path) =>
      readFileSync(join(root, path), 'utf8').match(
        /.*(token create|invite|kv export|backup -)[^`\n]* >.*/g,
      ) ?? [],
  )

  ok(commands.length > 0)
  equal(
    commands.filter((command) => !command.includes('umask 077')),
    [],
  )
})

test.run()
