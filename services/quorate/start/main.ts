// `npm start` runs the playground: three nodes with all services, a sample load and a guided tour, until
// Ctrl-C.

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
import { examples, service } from '../src/serve.ts'
import { openCorosyncStage } from './on-corosync.ts'
import { runSampleLoad } from './sample-load.ts'
import { tour } from './tour.ts'

/** Exit code of a process that was stopped by SIGINT. */
const interruptedCode = 130

/** Prints each step of the tour with the events that node 1 has recorded meanwhile. */
async function printTour(stage: Stage, isJson: boolean, signal: AbortSignal): Promise<void> {
  const playground = new Playground(stage, tour, signal)
  const listEvents = () => playground.until('node 1 reports', ([first]) => first?.events)
  try {
    await playground.recover()
    for (const [place, { title }] of tour.entries()) {
      const lastId = (await listEvents()).at(-1)?.id ?? 0
      const outcome = await playground.runStep()
      const events = (await listEvents()).filter(({ id }) => id > lastId)
      const lines = events.map(({ kind, message }) => `   ${kind}: ${message}\n`).join('')
      console.log(
        isJson
          ? JSON.stringify({ title, events, outcome })
          : `${place + 1}. ${title}\n${lines}   ${outcome}\n`,
      )
    }
  } catch (error) {
    throw signal.aborted ? new CliError(interruptedCode, 'Interrupted before the end of the tour.') : error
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
    wholeNumber({ max: 65_532 }),
  )
  .option(
    '--json',
    "print each step of the tour as a line of JSON; to omit npm's own output: npm run --silent start -- --once --json",
  )
  .action(async ({ corosync, once, json = false, port = once ? 0 : 8090 }) => {
    if (json && !once) throw new UsageError('--json needs --once.')
    if (corosync) await unpackCorosync()
    const unavailable = corosync ? clusterUnavailable() : null
    if (unavailable !== null) throw new Error(`Cannot start a Corosync cluster: ${unavailable}`)
    phraseForCli()
    const signal = interruption()
    const openStage = (playgroundUrl?: string): Promise<Stage> =>
      corosync
        ? openCorosyncStage(port, playgroundUrl)
        : openMemoryStage(service, {
            group: 'quorate',
            prefix: 'quorate.',
            port,
            playgroundUrl,
            log: null,
            showsBugs: true,
          })
    if (corosync) console.error('Starting three Corosync daemons, each in its own network namespace ...')
    if (once && !corosync && !json) {
      console.log(
        'Three nodes run in this process. Corosync and the disks are simulated: add --corosync for real daemons.\n',
      )
    }
    if (once) {
      await printTour(await openStage(), json, signal)
    } else {
      await servePlayground({
        openStage,
        port,
        log: await openLog('text'),
        signal,
        examples,
        tour,
        load: runSampleLoad,
      })
    }
  })

await main(cli)
