// `npm start` runs three nodes with all services until Ctrl-C. With `--once` or `--corosync`, it shows a tour of
// what they do when nodes fail.

import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { interruption } from '@quorate/server'
import { createProgram, main, UsageError, wholeNumber } from '@quorate/server/command-line'
import { clusterUnavailable } from '@quorate/testkit'
import { type Tell, tellJson, tellText } from '../../store/tour/narrator.ts'
import { nodes, type Stage, takeTour } from '../../store/tour/tour.ts'
import { examples, serve } from '../src/serve.ts'
import { openMemoryStage } from './in-memory.ts'
import { CorosyncStage } from './on-corosync.ts'

const nodeProgram = fileURLToPath(new URL('./corosync-node.ts', import.meta.url))
/** Exit code of a program that was ended by SIGINT. */
const interruptedCode = 130

interface TourOptions {
  readonly corosync?: true | undefined
  readonly once?: true | undefined
  readonly json?: true | undefined
}

function openStage(corosync: boolean, port: number): Promise<Stage> {
  if (!corosync) return openMemoryStage(port)
  console.error('Starting three corosync daemons, each in a network namespace of its own ...')
  return CorosyncStage.open(nodeProgram, port)
}

async function play(options: TourOptions, port: number, interrupted: AbortSignal): Promise<void> {
  const tell: Tell = options.json ? tellJson : tellText
  const stage = await openStage(options.corosync === true, port)
  tell({ event: 'stage', stage: options.corosync ? 'corosync' : 'memory' })
  try {
    await takeTour(stage, tell, interrupted)
    if (options.once) return
    const urls = nodes.map((node) => stage.url(node))
    tell({ event: 'serving', urls, examples: examples(urls) })
    await once(interrupted, 'abort')
  } finally {
    await stage.close()
  }
}

const program = createProgram(
  'npm start --',
  'Runs three nodes with all services in one process, without Corosync, until Ctrl-C, as quorate serve --dev does.',
)
  .option(
    '--once',
    'show a tour of what the nodes do during a change of a setting, a crash and a partition, and then exit',
  )
  .option(
    '--corosync',
    'show the tour on three real Corosync daemons on this host, and then run until Ctrl-C (needs root and Corosync)',
  )
  .option(
    '--port <n>',
    'use the ports N, N + 1 and N + 2; 0 stands for any free ones; default: 8090, or 0 with --once',
    wholeNumber({ max: 65_533 }),
  )
  .option(
    '--json',
    "print the tour as one JSON object per line; to omit npm's own output: npm run --silent start -- --once --json",
  )
  .action(async ({ port, ...options }) => {
    if (!options.once && !options.corosync) {
      if (options.json) throw new UsageError('--json needs --once or --corosync.')
      await serve.parseAsync(['--dev', '--port', `${port ?? 8090}`], { from: 'user' })
      return
    }
    const unavailable = options.corosync ? clusterUnavailable() : null
    if (unavailable !== null) throw new Error(`Cannot start a corosync cluster: ${unavailable}`)
    const interrupted = interruption()
    try {
      await play(options, port ?? (options.once ? 0 : 8090), interrupted)
    } catch (error) {
      if (!interrupted.aborted) throw error
      console.error('Interrupted before the end of the tour.')
      process.exitCode = interruptedCode
    }
  })

await main(program)
