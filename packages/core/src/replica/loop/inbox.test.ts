import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { Inbox } from './inbox.ts'

/** Returns the inbox of a loop that needs three more slices. */
function createPausedInbox() {
  const handled: string[] = []
  let slices = 3
  const resume = (): void => {
    if (--slices > 0) inbox.resumeLater()
  }
  const inbox = new Inbox({
    loop: () => ({ isPaused: slices > 0, resume }),
    handle: ({ type }) => handled.push(inbox.holdsDownEvent ? `${type}, muted` : type),
    bytesMax: () => 100_000,
  })

  inbox.resumeLater()
  return { inbox, handled }
}

test('events keep their order, and the loop is muted until it learns of a lost connection', async () => {
  const { inbox, handled } = createPausedInbox()

  inbox.receive({ type: 'drain' })
  inbox.receive({ type: 'down', error: new Error('killed') })
  inbox.afterEvents(() => handled.push('fenced'))
  assert.equal(handled, [])

  await waitUntil(() => handled.length > 0, 'the end of the pause')
  assert.equal(handled, ['drain, muted', 'down', 'fenced'])
})

test('a full inbox resumes the loop immediately', () => {
  const { inbox, handled } = createPausedInbox()
  const message = { type: 'message', from: { nodeid: 1, pid: 1 }, bytes: new Uint8Array(60_000) } as const

  inbox.receive(message)
  assert.is(handled.length, 0)

  // Together, the two messages exceed the inbox's `bytesMax`.
  inbox.receive(message)
  assert.is(handled.length, 2)
})

test.run()
