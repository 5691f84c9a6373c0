import { test } from 'uvu'
import { throws } from 'uvu/assert'
import { checkOwner, sessionName } from './define.ts'

const identities = ['user', 'user:eve', 'user:eve:x', 'user:eve%3Ax', 'user:eve:', 'eve'].map(
  (name) => ({ name, role: 'client', prefixes: null, isProven: true }) as const,
)

test('a session belongs to exactly one identity, even if identity names share a prefix', () => {
  for (const owner of identities) {
    for (const id of ['a', 'x:a', 'eve:a']) {
      const session = sessionName(owner, id)

      checkOwner(owner, session)

      for (const other of identities) {
        if (other !== owner) {
          throws(() => checkOwner(other, session), /not a session/, `${other.name} ${session}`)
        }
      }
    }
  }
})

test.run()
