// The entry point of `npm start`, which runs the playground: three nodes with all services, a sample load and
// a guided tour. The nodes run on a stage, which is either a simulation within this process or a real
// Corosync cluster.

import { interruption, phraseForCli } from '@quorate/server/internal'
import { CliError, createCli, main, UsageError, wholeNumber } from '@quorate/server/internal/command-line'
import {
  openLog,
  openMemoryStage,
  Playground,
  type Stage,
  servePlayground,
} from '@quorate/server/internal/playground'
import { unpackCorosync } from '@quorate/test-support/unpack-corosync'
import { clusterUnavailable } from '@quorate/testkit'
import { defaultPort } from '../src/port.ts'
import { examples, service } from '../src/serve.ts'
import { openCorosyncStage } from './on-corosync.ts'
import { runSampleLoad } from './sample-load.ts'
import { tour } from './tour.ts'

interface StartOptions {
  readonly corosync?: boolean
  readonly once?: boolean
  readonly json?: boolean
  readonly port?: number
}

/** The exit code of a process that was stopped by SIGINT. */
const interruptedCode = 130

const anyFreePort = 0

/** The playground needs four consecutive ports. */
const firstPortMax = 65_532

async function start(options: StartOptions): Promise<void> {
  const { corosync, once, json } = options
  if (json && !once) throw new UsageError('--json needs --once.')
  if (corosync) await ensureCorosync()

  phraseForCli()
  const signal = interruption()

  const fallbackPort = once ? anyFreePort : defaultPort
  const port = options.port ?? fallbackPort
  const openStage = (playgroundUrl?: string): Promise<Stage> =>
    corosync ? openCorosyncStage(port, playgroundUrl) : openSimulatedStage(port, playgroundUrl)

  printIntroduction(options)
  if (once) {
    await printTour(await openStage(), options, signal)
  } else {
    const log = await openLog('text')
    await servePlayground({ openStage, port, log, signal, examples, tour, load: runSampleLoad })
  }
}

async function ensureCorosync(): Promise<void> {
  await unpackCorosync()

  const obstacle = clusterUnavailable()
  if (obstacle !== null) throw new Error(`Cannot start a Corosync cluster: ${obstacle}`)
}

function openSimulatedStage(port: number, playgroundUrl: string | undefined): Promise<Stage> {
  return openMemoryStage(service, {
    group: 'quorate',
    prefix: 'quorate.',
    port,
    playgroundUrl,
    log: null,
    showsBugs: true,
  })
}

function printIntroduction({ corosync, once, json }: StartOptions): void {
  if (corosync) {
    console.error('Starting three Corosync daemons, each in its own network namespace ...')
  } else if (once && !json) {
    console.log(
      'Three nodes run in this process. Corosync and the disks are simulated: add --corosync for real daemons.\n',
    )
  }
}

/** Runs the tour, and prints each step with the events that node 1 recorded during it. */
async function printTour(stage: Stage, { json }: StartOptions, signal: AbortSignal): Promise<void> {
  const playground = new Playground(stage, tour, signal)
  const fetchEvents = () => playground.until('node 1 reports', ([node1]) => node1?.events)

  try {
    await playground.recover()

    for (const [index, { title }] of tour.entries()) {
      const lastEventId = (await fetchEvents()).at(-1)?.id ?? 0
      const outcome = await playground.runStep()
      const events = (await fetchEvents()).filter(({ id }) => id > lastEventId)

      if (json) {
        console.log(JSON.stringify({ title, events, outcome }))
      } else {
        const eventLines = events.map(({ kind, message }) => `   ${kind}: ${message}\n`).join('')
        console.log(`${index + 1}. ${title}\n${eventLines}   ${outcome}\n`)
      }
    }
  } catch (error) {
    if (signal.aborted) throw new CliError(interruptedCode, 'Interrupted before the end of the tour.')
    throw error
  } finally {
    await playground.close()
  }
}

const cli = createCli(
  'npm start --',
  'Runs a playground until Ctrl-C: three nodes with all services in one process, and a web page to crash them.',
)
  .option(
    '--corosync',
    'run the nodes on three real Corosync daemons on this host; if Corosync is missing, it is unpacked into node_modules',
  )
  .option('--once', 'print the guided tour instead, and exit')
  .option(
    '--port <n>',
    'the nodes use the ports N to N + 2, and the page N + 3; 0 stands for any free ones; default: 8090, or 0 with --once',
    wholeNumber({ max: firstPortMax }),
  )
  .option(
    '--json',
    "print each step of the tour as a line of JSON; to omit npm's own output: npm run --silent start -- --once --json",
  )
  .action(start)

await main(cli)
