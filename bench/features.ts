// Measures the CPU time of each feature through each of its interfaces, and how that time grows.
//
// The results form a matrix. A *feature* is a row, such as reading a range of keys, and a *cell* is one
// interface of it, such as gRPC. Each cell runs on a node with the usual amount of unrelated data, on a node
// with ten times as much, and with ten times the work if calls can differ in size. If etcd has the feature, it
// runs there too. features/measure.ts has the method.

import { join } from 'node:path'
import type { Bench, Efforts } from '../scripts/bench/bench.ts'
import { peers } from '../test/support/peers.ts'
import { prepareShipped, readBuildVersions } from './compare/builds.ts'
import { configureTotem } from './compare/installation.ts'
import { shippedCommand } from './compare/shipped.ts'
import { buildBoard } from './features/board/build.ts'
import type { DriverOptions } from './features/driver.ts'
import { type CellResult, formatCell, matrixHeading, summarize } from './features/matrix.ts'
import type { Effort } from './features/measure.ts'
import { features } from './features/rows/all.ts'
import { configureLimits } from './features/unrelated-data.ts'
import { BenchmarkCluster } from './support/bench-cluster.ts'
import { LineProgram, normalPriority } from './support/line-program.ts'

const efforts: Efforts<Effort> = {
  thorough: { warmUpMs: 600, rounds: 5, roundMs: 80 },
  quick: { warmUpMs: 200, rounds: 3, roundMs: 50 },
  smoke: { warmUpMs: 0, rounds: 1, roundMs: 0 },
}

export const bench: Bench = {
  description: "CPU time of each feature through each interface: its growth, and its ratio to etcd's",
  needsCluster: true,
  parts: features.map(({ name }) => name),

  // The matrix is a tool for finding slow features, and too large for the manual.
  published: {},

  async run({ effort, selects, progress }) {
    const { shipped, folder } = await prepareShipped(progress)
    const board = await buildBoard(shipped, join(folder, 'board.mjs'))

    await using cluster = await BenchmarkCluster.start({
      corosync: true,
      crypto: true,
      servers: 1,
      configure(conf) {
        configureTotem(conf)
        configureLimits(conf)
      },
    })
    const node = cluster.node(1)

    progress('Starting the nodes, and filling them with unrelated data ...')
    const options: DriverOptions = {
      programs: { quorate: shipped.cli, board, etcd: [peers.etcd] },
      daemonPid: node.daemon.pid as number,
      folder,
      effort: efforts[effort],
    }
    const command = [...shippedCommand(shipped, '../features/driver.ts'), JSON.stringify(options)] as const
    const driver = await LineProgram.start(node, command, normalPriority)

    console.log(matrixHeading)
    const results: CellResult[] = []
    for (const [index, { name }] of features.entries()) {
      if (!selects(name)) continue

      for (const result of await driver.call<CellResult[]>(`measure ${index}`)) {
        console.log(formatCell(result))
        results.push(result)
      }
    }
    console.log()

    return { rows: summarize(results), versions: readBuildVersions(shipped) }
  },
}
