// The disk space that a replica uses under constant load, over many snapshots. The limit is computed as
// docs/reference/data-directory.md, "Disk use", describes it.

import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { defineMachine, MemoryNetwork, openReplica, type Replica, type Role } from '@quorate/core'
import { openStorage } from '@quorate/storage'
import { suite } from 'uvu'
import { is, ok } from 'uvu/assert'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { waitUntil } from '../support/wait-until.ts'

const test = suite('disk use')
const mebibyte = 2 ** 20

/** The state keeps its size, because each command overwrites a slot. */
const slots = 64
const textChars = 16_384
const inFlight = 16

/** If `wrong` is set, node 2 writes it instead of the command's text. This bug makes the replica diverge. */
const outside = { wrong: '' }

const makeMachine = (nodeid: number) =>
  defineMachine({
    name: 'slots',
    version: 1,
    initial: () => ({ texts: Array.from({ length: slots }, () => '') }),
    reducers: {
      write(state, { slot, text }: { readonly slot: number; readonly text: string }) {
        state.texts[slot] = nodeid === 2 && outside.wrong !== '' ? outside.wrong : text
      },
    },
  })

type Slots = Replica<ReturnType<typeof makeMachine>>

const limits = { logBytesMax: 2 * mebibyte, retainedBytesMax: 2 * mebibyte }
const snapshotBytes = slots * textChars

/** Maximum number of bytes that are committed while a snapshot is being stored. */
const bytesDuringSnapshot = mebibyte

const folder = temporaryFolder('disk-use')
const network = new MemoryNetwork({ nodes: [1, 2] })
let voter: Slots
let learner: Slots
let written = 0

async function open(nodeid: number, role: Exclude<Role, 'standby'>): Promise<Slots> {
  return openReplica({
    machine: makeMachine(nodeid),
    group: 'disk-use',
    voters: [1],
    role,
    limits,
    guard: false,
    transport: network.node(nodeid),
    storage: await openStorage({ path: join(folder, `node-${nodeid}`) }),
  })
}

/** Submits commands with this many bytes in total. */
async function load(bytes: number): Promise<void> {
  for (const end = written + bytes / textChars; written < end;) {
    await Promise.all(
      Array.from({ length: inFlight }, () => {
        const text = String(++written).padEnd(textChars, '.')
        return voter.submit.write({ slot: written % slots, text })
      }),
    )
  }
}

function diskBytes(nodeid: number): number {
  const storage = join(folder, `node-${nodeid}/storage`)
  // A file may be deleted in the meantime.
  const fileSize = (name: string): number =>
    statSync(join(storage, name), { throwIfNoEntry: false })?.size ?? 0
  return readdirSync(storage).reduce((sum, name) => sum + fileSize(name), 0)
}

interface Retained {
  /** Factor of `retainedBytesMax` in the limit: 1, or 2 for a replica that has sent a snapshot. */
  readonly retentions?: number

  readonly archives?: number
}

/**
 * Returns the limit from docs/reference/data-directory.md. The overhead of entries is negligible, because each has
 * several commands.
 */
function boundBytes({ retentions = 1, archives = 0 }: Retained): number {
  const sinceSnapshot = Math.max(limits.logBytesMax, snapshotBytes)
  const log = retentions * limits.retainedBytesMax + sinceSnapshot + bytesDuringSnapshot
  return log + 2 * snapshotBytes + archives * (log + snapshotBytes + 4 * mebibyte) + 16 * mebibyte
}

/** Checks that the size stays within the limit and, under load, grows by at most a segment and a snapshot. */
async function assertSteady(nodeid: number, retained: Retained): Promise<void> {
  await load(10 * mebibyte)
  const before = diskBytes(nodeid)
  await load(20 * mebibyte)

  const after = diskBytes(nodeid)
  ok(
    after <= boundBytes(retained),
    `node ${nodeid}: ${after} bytes, and the bound is ${boundBytes(retained)}`,
  )
  ok(after <= before + 4 * mebibyte + snapshotBytes, `node ${nodeid}: grown from ${before} to ${after} bytes`)
}

test('the disk use stays the same over many snapshots', async () => {
  voter = await open(1, 'voter')
  await voter.ready()

  await assertSteady(1, {})
  ok((voter.status.stored?.snapshot ?? 0) > 0)
})

test('the disk use of a replica stays within its limit after it has sent a snapshot to a joiner', async () => {
  learner = await open(2, 'learner')
  await learner.ready()

  await assertSteady(1, { retentions: 2 })
})

test('the disk use includes one archive after a replica has diverged', async () => {
  // The replicas may compare their states before the load is over, and the learner must diverge only once.
  const diverged = learner.once('diverged').then(() => {
    outside.wrong = ''
  })
  outside.wrong = 'not what the others have'
  await load(inFlight * textChars)
  outside.wrong = ''

  // At the latest, they compare them in the next epoch.
  network.reform([1, 2])
  await diverged
  await waitUntil(() => learner.status.primary)

  await assertSteady(2, { archives: 1 })
})

test('the archive is still there after the replicas have closed', async () => {
  await learner.close()
  await voter.close()
  const storage = await openStorage({ path: join(folder, 'node-2') })

  is((await storage.archives()).length, 1)

  await storage.close()
})

test.run()
