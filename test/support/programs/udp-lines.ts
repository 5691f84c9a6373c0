// A UDP endpoint for testing the network between nodes. It replies to the packet `?TEXT` with `!TEXT`, and
// prints any other packet. For each line `ADDRESS TEXT` on stdin, it sends TEXT to that address.

import { createSocket } from 'node:dgram'
import { createInterface } from 'node:readline'

const udpPort = 7000
const socket = createSocket('udp4')

socket.on('message', (packet, { address, port }) => {
  const text = packet.toString()
  if (text.startsWith('?')) socket.send(`!${text.slice(1)}`, port, address)
  else console.log(text)
})
socket.bind(udpPort, () => console.log('ready'))

createInterface(process.stdin).on('line', (line) => {
  const [address, ...words] = line.split(' ')
  socket.send(words.join(' '), udpPort, address)
})
