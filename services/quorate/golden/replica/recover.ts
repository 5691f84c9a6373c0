import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { recover } from '@quorate/core'
import { openStorage } from '@quorate/storage'
import { openNodes, voters } from './group.ts'

/** Loses the data of nodes 2 and 3, recovers the stopped group from node 1, and gives them their votes back. */
export async function loseAndRecover(folder: string): Promise<void> {
  for (const lost of ['2', '3']) rmSync(join(folder, lost), { recursive: true })

  await recover(await openStorage({ path: join(folder, '1') }))

  await using group = await openNodes(folder, voters, {})
  await group.first.ready()
  await group.first.admin.changeVoters({ add: [2, 3] })
  await Promise.all(group.replicas.map((replica) => replica.barrier()))
}
