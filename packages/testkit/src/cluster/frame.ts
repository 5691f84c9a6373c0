// VXLAN packets as the relay receives them (RFC 7348): 8 bytes of VXLAN, 14 of Ethernet, then IPv4.

const ethernetAt = 8
const ipAt = 22
const tcp = { protocol: 6, checksumAt: 16 } as const
const udp = { protocol: 17, checksumAt: 6 } as const

/**
 * Returns the id of the node to which a packet is sent. Returns `undefined` for multicast and unknown
 * addresses.
 */
export function targetOf(packet: Buffer): number | undefined {
  if (
    packet.length < ipAt ||
    packet.readUInt32BE(ethernetAt) !== 0x02000000 ||
    packet[ethernetAt + 4] !== 0
  ) {
    return
  }
  const id = packet[ethernetAt + 5]
  return id === 0xff ? undefined : id
}

/**
 * The direct channel is recognized by its ports. Both ends use that of `quorate serve`, or an ephemeral port
 * of Linux.
 */
export const directPorts = [
  { min: 5405, max: 5405 },
  { min: 32_768, max: 60_999 },
] as const

export function isDirect(packet: Buffer): boolean {
  if (!isWholeIpv4(packet) || packet[ipAt + 9] !== tcp.protocol) return false
  const ports = [0, 2].map((offset) => packet.readUInt16BE(payloadAt(packet) + offset))
  return ports.every((port) => directPorts.some(({ min, max }) => port >= min && port <= max))
}

/**
 * Computes the checksum of the inner TCP or UDP packet. The kernel leaves this to the network card, but
 * virtual devices do not do it. Receivers drop packets with a wrong checksum.
 */
export function completeChecksum(packet: Buffer): void {
  if (!isWholeIpv4(packet)) return
  const transport = [tcp, udp].find(({ protocol }) => protocol === packet[ipAt + 9])
  if (transport === undefined) return
  const start = payloadAt(packet)
  const end = ipAt + packet.readUInt16BE(ipAt + 2)
  const at = start + transport.checksumAt
  if (end > packet.length || at + 2 > end) return
  packet.writeUInt16BE(0, at)
  const addresses = sum(packet, ipAt + 12, ipAt + 20)
  const total = addresses + transport.protocol + (end - start) + sum(packet, start, end)
  // The result is never 0, which means "no checksum" in UDP.
  packet.writeUInt16BE(0xffff - (total % 0xffff), at)
}

function payloadAt(packet: Buffer): number {
  return ipAt + 4 * ((packet[ipAt] ?? 0) & 0x0f)
}

/** Returns false for fragments: the kernel computed their checksum before it split the packet. */
function isWholeIpv4(packet: Buffer): boolean {
  if (packet.length < ipAt + 20 || packet.readUInt16BE(ipAt - 2) !== 0x0800) return false
  return (packet.readUInt16BE(ipAt + 6) & 0x3fff) === 0
}

/** Adds the 16-bit words. If the number of bytes is odd, a zero byte follows the last one. */
function sum(packet: Buffer, start: number, end: number): number {
  let total = 0
  for (let at = start; at + 1 < end; at += 2) total += packet.readUInt16BE(at)
  return (end - start) % 2 === 0 ? total : total + (packet[end - 1] ?? 0) * 256
}
