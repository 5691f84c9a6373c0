// Inspects and patches the VXLAN packets (RFC 7348) that the relay receives. Each one consists of an 8-byte
// VXLAN header, a 14-byte Ethernet header and an IPv4 packet, which may carry a TCP or UDP segment.

export const vxlanPort = 4789

/**
 * The ports by which we recognize the replicas' direct channel. Each end of it uses either the port of
 * `quorate serve` or one of Linux's ephemeral ports.
 */
export const directPorts = [
  { min: 5405, max: 5405 },
  { min: 32_768, max: 60_999 },
] as const

const ethernetStart = 8
const ipStart = ethernetStart + 14

/** Offsets of the header fields from the start of the packet. */
const offsets = {
  destinationMac: ethernetStart,
  etherType: ethernetStart + 12,
  ipTotalLength: ipStart + 2,
  ipFragment: ipStart + 6,
  ipProtocol: ipStart + 9,
  ipAddresses: ipStart + 12,
  ipOptions: ipStart + 20,
}

/** A node's MAC address is this prefix followed by its id (see `hardwareAddressOf`). */
const macPrefix = 0x02_00_00_00_00
const macPrefixBytes = 5

/** The last byte of the unassigned MAC address to which blocked packets are sent. */
const blackHoleId = 0xff

const ipv4EtherType = 0x0800

/** Selects the "more fragments" flag and the fragment offset. */
const fragmentMask = 0x3fff

const tcp = { protocol: 6, checksumOffset: 16 } as const
const udp = { protocol: 17, checksumOffset: 6 } as const
const portBytes = 2
const checksumBytes = 2

/** Returns the id of a packet's destination node, or `undefined` for multicast and unknown addresses. */
export function readTargetId(packet: Buffer): number | undefined {
  if (packet.length < ipStart) return undefined
  if (packet.readUIntBE(offsets.destinationMac, macPrefixBytes) !== macPrefix) return undefined

  const id = packet[offsets.destinationMac + macPrefixBytes]
  return id === blackHoleId ? undefined : id
}

/** Returns whether a packet belongs to the replicas' direct channel. */
export function isDirect(packet: Buffer): boolean {
  if (!isUnfragmentedIpv4(packet) || packet[offsets.ipProtocol] !== tcp.protocol) return false

  const segmentStart = findSegmentStart(packet)
  const sourcePort = packet.readUInt16BE(segmentStart)
  const destinationPort = packet.readUInt16BE(segmentStart + portBytes)
  return isDirectPort(sourcePort) && isDirectPort(destinationPort)
}

function isDirectPort(port: number): boolean {
  return directPorts.some(({ min, max }) => port >= min && port <= max)
}

/**
 * Fills in the checksum of the inner TCP or UDP segment, without which the receiver would drop it. The kernel
 * leaves this job to the network card, but virtual devices do not do it.
 */
export function completeChecksum(packet: Buffer): void {
  // Fragments need no help, because the kernel computes the checksum before it splits a packet.
  if (!isUnfragmentedIpv4(packet)) return

  const transport = [tcp, udp].find(({ protocol }) => protocol === packet[offsets.ipProtocol])
  if (transport === undefined) return

  const segmentStart = findSegmentStart(packet)
  const segmentEnd = ipStart + packet.readUInt16BE(offsets.ipTotalLength)
  const checksumStart = segmentStart + transport.checksumOffset
  const isTruncated = segmentEnd > packet.length || checksumStart + checksumBytes > segmentEnd
  if (isTruncated) return

  packet.writeUInt16BE(0, checksumStart)
  const addressSum = sumWords(packet, offsets.ipAddresses, offsets.ipOptions)
  const pseudoHeaderSum = addressSum + transport.protocol + (segmentEnd - segmentStart)
  const sum = pseudoHeaderSum + sumWords(packet, segmentStart, segmentEnd)

  // This form of the ones' complement never yields 0, which would mean "no checksum" in UDP.
  packet.writeUInt16BE(0xffff - (sum % 0xffff), checksumStart)
}

function findSegmentStart(packet: Buffer): number {
  // The low four bits of the first byte hold the length of the IP header, in units of four bytes.
  const headerBytes = 4 * (packet.readUInt8(ipStart) & 0x0f)
  return ipStart + headerBytes
}

function isUnfragmentedIpv4(packet: Buffer): boolean {
  const isIpv4 =
    packet.length >= offsets.ipOptions && packet.readUInt16BE(offsets.etherType) === ipv4EtherType
  return isIpv4 && (packet.readUInt16BE(offsets.ipFragment) & fragmentMask) === 0
}

/** Adds up the 16-bit words in a range. An odd number of bytes is padded with a zero byte. */
function sumWords(packet: Buffer, start: number, end: number): number {
  let sum = 0
  for (let offset = start; offset + 1 < end; offset += 2) {
    sum += packet.readUInt16BE(offset)
  }

  const hasOddLength = (end - start) % 2 === 1
  if (hasOddLength) sum += packet.readUInt8(end - 1) << 8
  return sum
}
