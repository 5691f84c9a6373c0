// Runs one replica for the nemesis, which tests replicas under real faults (docs/internals/fault-testing.md).
// It runs on a cluster node, under the control of its parent process.

import '../../nemesis/clock.ts'
import { cpgTransport } from '@quorate/cpg-transport'
import { openStorage } from '@quorate/storage'
import { serveReplica } from '@quorate/testkit/internal/nemesis'
import { importFaultyOpenReplica } from '../../../packages/core/seeded-faults/faulty-copy.ts'

await serveReplica(
  async ({ packBytesMax, storagePath: path }) => ({
    transport: cpgTransport({ packBytesMax }),
    ...(path !== undefined && { storage: await openStorage({ path }) }),
  }),
  await importFaultyOpenReplica(),
)
