import { PassThrough, Writable } from 'node:stream'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { is, ok } from 'uvu/assert'
import { Parts, partLength } from './parts.ts'
import { WriteLimit } from './write-limit.ts'

test("the unread end of a stream's long chunk does not keep the chunk in memory uncounted", async () => {
  const chunk = Buffer.alloc(16 * partLength + 100, 'abc')
  const written: Buffer[] = []
  let countedBytes = 0

  // The client stops reading before the last part, which is too short to cause backpressure.
  const socket = new Writable({
    write(part: Buffer, _, done) {
      written.push(part)
      if (part.length === partLength) done()
    },
  })
  const connection = {
    createWriteLimit: (onRoom: () => void) => new WriteLimit(socket, onRoom),
    setResponseMemory(bytes: number, response?: Buffer) {
      countedBytes = bytes + (response?.length ?? 0)
    },
  }
  const scheduler = { run: (_client: string, _stage: string, task: () => void) => setImmediate(task) }

  const source = new PassThrough()
  source.write(chunk)
  new Parts(source, connection as never, scheduler as never).pipe(socket)
  await waitUntil(() => written.length === 17 && countedBytes === 0)

  ok(Buffer.concat(written).equals(chunk))
  is(written.at(-1)?.buffer.byteLength, 100)
})

test.run()
