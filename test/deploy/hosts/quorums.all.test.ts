// The quorum settings that docs/operate/cluster.md suggests.

import { readFileSync, writeFileSync } from 'node:fs'
import { CorosyncCluster } from '@quorate/testkit'
import { match } from 'uvu/assert'
import { caseOf, hostSuite } from './set-up.ts'

const test = hostSuite('quorums')

for (const [[block], nodes, flags] of [
  [caseOf('two_node'), 2, /2Node.*WaitForAll/],
  [caseOf('last_man_standing'), 4, /WaitForAll.*LastManStanding/],
] as const) {
  test(`corosync accepts the quorum settings for ${block?.case}`, async () => {
    await using cluster = await CorosyncCluster.start({ nodes, daemons: [] })

    for (const path of cluster.nodes.map((node) => node.path('/etc/corosync/corosync.conf'))) {
      writeFileSync(path, readFileSync(path, 'utf8').replace(/^quorum \{[^}]*\}/m, block?.text ?? ''))
    }

    await Promise.all(cluster.nodes.map(({ daemon }) => daemon.start()))
    await cluster.waitForQuorate()

    match((await cluster.node(1).exec('corosync-quorumtool', ['-s'])).stdout, flags)
  })
}

test.run()
