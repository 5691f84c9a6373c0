// Disks that a test can break and repair. One kind fills up, and the other fails every write with an I/O
// error. They are file systems in the node's mount namespace, and disappear with the node.

import { spawnSync } from 'node:child_process'
import type { ClusterNode } from '@quorate/testkit'

export interface FailingDisk {
  /** Path for a replica's data directory, as seen from inside the node. */
  readonly path: string

  fail(): Promise<void>

  /** Repairs the disk. No file on it may be open. */
  repair(): Promise<void>
}

/** A disk of this size has room for a few log segments of 4 MiB each. */
const smallMiB = 24

/** A disk of this size never becomes full in a test. */
const largeMiB = 128

/** Returns why this host cannot provide a `breakingDisk`, or `null` if it can. */
export function breakingUnavailable(): string | null {
  if (process.getuid?.() !== 0) return 'A failing disk needs root.'

  const probeScript = 'command -v mkfs.ext4 && command -v chattr && losetup -f'
  const { status } = spawnSync('sh', ['-c', probeScript], { stdio: 'ignore' })
  return status === 0 ? null : 'A failing disk needs mkfs.ext4, chattr and loop devices.'
}

/** Returns a disk that fails by being full. */
export async function fillingDisk(node: ClusterNode): Promise<FailingDisk> {
  await run(node, `mkdir /run/small; mount -t tmpfs -o size=${smallMiB}m none /run/small`)

  return {
    path: '/run/small/replica',
    fail: () => run(node, '! dd if=/dev/zero of=/run/small/ballast bs=64k status=none 2>/dev/null'),
    repair: () => run(node, 'rm /run/small/ballast'),
  }
}

/**
 * Returns a disk that fails with I/O errors. It is an ext4 file system on a loop device, whose backing file
 * is on another ext4. Once that file is immutable, the kernel rejects the loop device's writes.
 */
export async function breakingDisk(node: ClusterNode): Promise<FailingDisk> {
  await mountNewImage(node, '/run/device', 2 * largeMiB, '/run/below')
  await mountNewImage(node, '/run/below/device', largeMiB, '/run/above')

  return {
    path: '/run/above/replica',
    fail: () => run(node, 'chattr +i /run/below/device'),
    repair: () =>
      run(node, 'umount /run/above; chattr -i /run/below/device; mount -o loop /run/below/device /run/above'),
  }
}

function mountNewImage(node: ClusterNode, image: string, sizeMiB: number, mountPoint: string): Promise<void> {
  const commands = [
    `truncate -s ${sizeMiB}M ${image}`,
    `mkfs.ext4 -q -F -m 0 ${image}`,
    `mkdir ${mountPoint}`,
    `mount -o loop ${image} ${mountPoint}`,
  ]
  return run(node, commands.join('; '))
}

async function run(node: ClusterNode, script: string): Promise<void> {
  const { code, stderr } = await node.exec('sh', ['-ec', script])
  if (code !== 0) throw new Error(`${script}\nexited with ${code}: ${stderr}`)
}
