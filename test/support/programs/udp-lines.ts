// A program that runs on a node. It receives UDP packets on port 7000, answers `?TEXT` with `!TEXT`, and
// prints any other text. For each line `ADDRESS TEXT` of its stdin, it sends the text to the address.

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
  const [address, ...text] = line.split(' ')
  socket.send(text.join(' '), udpPort, address)
})
