// Disks that a test can break and repair. One becomes full, and the other answers every write with an error.
// They are file systems in the node's mount namespace, and disappear with the node.

import { spawnSync } from 'node:child_process'
import type { ClusterNode } from '@quorate/testkit'

export interface FailingDisk {
  /** Path in the node for a replica's storage. */
  readonly path: string
  fail(): Promise<void>
  /** Repairs the disk. No file on it may be open. */
  repair(): Promise<void>
}

/** A disk of this size has room for a few segments of a storage, which have 4 MiB each. */
const smallMiB = 24
/** A disk of this size never becomes full in a test. */
const largeMiB = 128

/** Returns the reason if this host cannot provide a `breakingDisk`, and otherwise `null`. */
export function breakingUnavailable(): string | null {
  if (process.getuid?.() !== 0) return 'A failing disk needs root.'
  const needed = 'command -v mkfs.ext4 && command -v chattr && losetup -f'
  const { status } = spawnSync('sh', ['-c', needed], { stdio: 'ignore' })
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
 * Returns a disk that fails with I/O errors. It is an ext4 on a loop device, whose file lies on another ext4.
 * Once that file is immutable, the kernel refuses the writes of the loop device.
 */
export async function breakingDisk(node: ClusterNode): Promise<FailingDisk> {
  const make = (image: string, mebibytes: number, at: string): string =>
    `truncate -s ${mebibytes}M ${image}; mkfs.ext4 -q -F -m 0 ${image}; mkdir ${at}; mount -o loop ${image} ${at}`
  await run(node, `${make('/run/device', 2 * largeMiB, '/run/below')}`)
  await run(node, `${make('/run/below/device', largeMiB, '/run/above')}`)
  return {
    path: '/run/above/replica',
    fail: () => run(node, 'chattr +i /run/below/device'),
    repair: () =>
      run(node, 'umount /run/above; chattr -i /run/below/device; mount -o loop /run/below/device /run/above'),
  }
}

async function run(node: ClusterNode, script: string): Promise<void> {
  const { code, stderr } = await node.exec('sh', ['-ec', script])
  if (code !== 0) throw new Error(`${script}\nended with ${code}: ${stderr}`)
}
