import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { suite } from 'uvu'
import { equal } from 'uvu/assert'
import { Relay } from './relay.ts'

const test = suite('relay')

test('a delayed response arrives even if the node closes the connection after it', async () => {
  const node = createServer((_, response) => response.setHeader('connection', 'close').end('hello'))
  node.listen(0, '127.0.0.1')
  await once(node, 'listening')
  const relay = await Relay.open(`http://127.0.0.1:${(node.address() as AddressInfo).port}`)
  relay.delayMs = 50

  const body = await fetch(relay.url)
    .then((response) => response.text())
    .catch(String)
  await relay.close()
  node.close()

  equal(body, 'hello')
})

test.run()
