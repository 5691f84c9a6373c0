// The `quorate-cluster` CLI, which runs one command line on each of three real Corosync daemons on this host,
// and then takes instructions from its standard input.

import { once } from 'node:events'
import { statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { Command, CommanderError } from '@commander-js/extra-typings'
import { CorosyncCluster } from '../cluster.ts'
import { Instructions, instructions } from './instructions.ts'
import { NodeRunner } from './node-runner.ts'

const exitCodes = { success: 0, failure: 1, usage: 2 }

/** Long enough that three starting processes on a small host do not look like a failure of the network. */
const tokenMs = 5000

const helpFooter = `
Example: quorate-cluster tsx replica.ts

Each node runs in its own folder, DIR/node1 to DIR/node3, which is kept for the next run. An argument that names
a file in the current folder is passed as an absolute path. The nodes can reach only each other.
NODE_ENV defaults to development, which turns the determinism guard on.

${instructions}

If the input has ended, the cluster also stops once the command has exited on all nodes.
Exit code 1: the cluster could not start, or the command failed on a node.
2: the arguments are wrong.`

/** Runs the CLI and returns its exit code. */
export async function run(args: readonly string[]): Promise<number> {
  try {
    const cli = defineCommand().parse(args, { from: 'user' })
    return await runCluster(cli.args.map(resolveIfFile), cli.opts().folder)
  } catch (error) {
    // Commander prints its own errors. It also throws after showing the help, with an exit code of 0.
    if (error instanceof CommanderError) return error.exitCode === 0 ? exitCodes.success : exitCodes.usage

    console.error((error as Error).message)
    return exitCodes.failure
  }
}

function defineCommand() {
  return new Command('quorate-cluster')
    .description('Runs a command on each of three real Corosync daemons, without changing this host.')
    .helpOption('-h, --help', 'show this text')
    .showHelpAfterError('See quorate-cluster --help.')
    .exitOverride()
    .passThroughOptions()
    .argument('<command...>', 'the program and its arguments')
    .option('--folder <dir>', "contains the nodes' folders", '.quorate')
    .addHelpText('after', helpFooter)
}

/** Leaves folders alone, because `--storage data` must name a different one on each node. */
function resolveIfFile(argument: string): string {
  try {
    return statSync(argument).isFile() ? resolve(argument) : argument
  } catch {
    // Most arguments are not paths, and some are too long to be one.
    return argument
  }
}

async function runCluster(commandLine: readonly string[], folder: string): Promise<number> {
  console.log('Starting three Corosync daemons ...')
  await using cluster = await CorosyncCluster.start({ nodes: 3, realtime: false, tokenMs })

  const interrupted = Promise.race(['SIGINT', 'SIGTERM', 'SIGHUP'].map((name) => once(process, name)))
  for (const { id, address } of cluster.nodes) {
    console.log(`Node ${id} has the address ${address}, and runs in ${join(folder, `node${id}`)}`)
  }
  console.log(`${instructions}\n`)

  const runners = cluster.nodes.map(
    (node) => new NodeRunner(node, commandLine, resolve(folder, `node${node.id}`)),
  )
  for (const runner of runners) await runner.start()

  const input = createInterface({ input: process.stdin })
  const finished = new Instructions(cluster, runners)
    .obeyAll(input)
    .then(() => Promise.all(runners.map((runner) => runner.finish())))

  const successes = await Promise.race([finished, interrupted.then((): boolean[] => [])])
  input.close()
  return successes.includes(false) ? exitCodes.failure : exitCodes.success
}
