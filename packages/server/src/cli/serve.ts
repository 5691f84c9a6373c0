// The binary of a service: one node on this host's Corosync, or three nodes in one process for development.

import { once } from 'node:events'
import { type Machine, QuorateError } from '@quorate/core'
import { trapModules } from '@quorate/core/internal'
import type { Logger } from 'pino'
import { isLoopback } from '../adapters/http/listen.ts'
import { Tls } from '../adapters/tls/files.ts'
import { countCrashes } from '../admin/status/crashes.ts'
import { limitGarbage } from '../overload/garbage.ts'
import { cliName, phraseForCli, setCliName } from '../service/cli-name.ts'
import type { Service } from '../service/define-service.ts'
import { ownBuild } from './build/own-build.ts'
import { duration } from './command-line/duration.ts'
import {
  CliError,
  type Command,
  createCli,
  Option,
  openProcessIo,
  readEnvironment,
  runWithIo,
  sameSignalMs,
  UsageError,
  wholeNumber,
} from './command-line/index.ts'
import { isJournal } from './host/journal.ts'
import { type LogFormat, openLog } from './log.ts'
import type { StartOptions } from './start/options.ts'
import { type StartedNode, startNode } from './start/start-node.ts'
import { notifyReplay, notifySystemd } from './systemd/index.ts'
import { addVerbs } from './verbs.ts'

/** `Own` is the type of the options that only this service has. */
export interface ServiceCli<M extends Machine, Own = object> {
  /** Returns the service for the options of the command line. */
  readonly service: (options: Own & Pick<Options, 'dev' | 'port' | 'tlsCert'>) => Service<M>
  /** Name of the binary. */
  readonly name: string
  /** Purpose of the service, for `--help`. */
  readonly description: string
  /** Port to listen on, unless `--port` names another. */
  readonly port: number
  /**
   * Port of the direct channel between the nodes, unless `--direct-port` names another. Default: `port` +
   * 10,000 after `install`, so that a firewall can admit it, and otherwise any free port.
   */
  readonly directPort?: number
  /** Group of replicas, unless `--group` names another. Default: the name of the binary. */
  readonly group?: string
  /**
   * Prefix of the keys in Corosync's map, unless `--config-prefix` names another. Default: `quorate.GROUP.`
   */
  readonly configPrefix?: string
  /** Adds options that only this service has. Each can also be set by an environment variable. */
  readonly addOptions?: (cli: Command) => Command<[], Own & Record<string, unknown>>
  /**
   * Returns example shell commands for nodes with these URLs. `--dev` prints them.
   *
   * @param token proves that the client is an operator
   */
  readonly examples?: (urls: readonly string[], token: string) => readonly string[]
}

interface DevOption {
  readonly dev?: true | undefined
}

export interface Options extends DevOption {
  readonly group: string
  readonly host?: string | undefined
  readonly port: number
  readonly directPort: number
  readonly storage?: string | undefined
  readonly policy?: 'majority' | 'votequorum' | undefined
  readonly acceptHistory?: number | undefined
  readonly insecure?: true | undefined
  readonly logFormat?: LogFormat | undefined
  readonly advertise?: string | undefined
  /** Host names in lower case. */
  readonly allowHost?: readonly string[] | undefined
  readonly tlsCert?: string | undefined
  readonly tlsKey?: string | undefined
  readonly operator?: string | undefined
  readonly configPrefix?: string | undefined
  /** In milliseconds. */
  readonly drainTimeout: number
}

/**
 * Runs the binary of a service with the arguments of this process: a node, or a verb such as `call`, `watch`
 * or `token`.
 *
 * ```ts
 * await serve(defineService({ machine, commands: { add: 'client' } }), { port: 8085 })
 * ```
 *
 * The promise resolves when the verb has finished, or the node has stopped. If something still keeps the
 * process alive, such as a database client, it exits after 0.5 s for a verb, and after 5 s for a node.
 *
 * @param program by default, the binary has the name of the machine, and listens on port 8080
 */
export function serve<M extends Machine>(
  service: Service<M>,
  program?: Partial<Omit<ServiceCli<M>, 'service' | 'addOptions'>>,
): Promise<void>
/**
 * Runs the binary of a service that has its own options. `program.service` is first called with their
 * defaults, to list the operations for the verbs.
 */
export function serve<M extends Machine, Own>(program: ServiceCli<M, Own>): Promise<void>
export async function serve(
  given: Service | ServiceCli<Machine>,
  options: Partial<ServiceCli<Machine>> = {},
): Promise<void> {
  const program = 'machine' in given ? addDefaults(given, options) : given
  const { name, port, group = name, directPort = port + (port > 55_535 ? -10_000 : 10_000) } = program
  setCliName(name)
  if (ownBuild !== undefined) ownBuild.isLoading = false
  const { io, catchSignals, setExitCode } = openProcessIo()
  // A node has its own signal handlers.
  const service: typeof program.service = (given) => addBuildId(program.service(given))
  const cli = serveCommand({ ...program, service }).hook('preSubcommand', catchSignals)
  let cleanUpMs = 500
  cli.hook('preAction', (root, command) => {
    if (command === root) cleanUpMs = 5_000
  })
  addVerbs(cli, service({ ...cli.opts(), port }), { port, group, directPort }, io)
  setExitCode(await runWithIo(cli, process.argv.slice(2), io))
  // A pager may not have read all output yet.
  const isWritten = (): boolean => process.stdout.writableLength + process.stderr.writableLength === 0
  setInterval(() => isWritten() && process.exit(), cleanUpMs).unref()
}

/** Lets `status` tell two builds apart, even if they have the same version. */
const addBuildId = (service: Service): Service =>
  ownBuild === undefined
    ? service
    : { ...service, build: service.build === undefined ? ownBuild.id : `${service.build}+${ownBuild.id}` }

function addDefaults(service: Service, program: Partial<ServiceCli<Machine>>): ServiceCli<Machine> {
  const { name = service.machine.name, port = 8080, description = `The service ${name}.` } = program
  return { ...program, service: () => service, name, port, description }
}

/** Creates a command that only runs a node, for a larger CLI. */
export function serveCommand<M extends Machine, Own = object>(program: ServiceCli<M, Own>): Command {
  const cli = createCli(
    program.name,
    `${program.description} Runs one node on this host's Corosync, until SIGTERM. The voters follow the node list of corosync.conf.`,
  )
  cli.createOption = (flags, description) => readEnvironment(new Option(flags, description))
  program.addOptions?.(cli)
  return cli
    .option('--group <name>', 'name of the group of replicas', program.group ?? program.name)
    .option(
      '--host <address>',
      'address to listen on (default: 127.0.0.1, and all addresses after "tls enable")',
    )
    .option(
      '--port <n>',
      'port to listen on; 0 stands for any free one',
      wholeNumber({ max: 65_535 }),
      program.port,
    )
    .option(
      '--direct-port <n>',
      "TCP port for reads and state transfers between the nodes, on the addresses of Corosync's links; 0 stands for any free one",
      wholeNumber({ max: 65_535 }),
      program.directPort ?? 0,
    )
    .option(
      '--advertise <url>',
      'where clients and web pages on other hosts reach this node (default: the address that it listens on; if it listens on all, the address of this node in corosync.conf)',
    )
    .option('--storage <dir>', 'keep the state in this folder, so that it survives a restart of all nodes')
    .addOption(
      cli
        .createOption(
          '--policy <policy>',
          `how the group determines its quorum (default: majority). Only a restore changes it later. votequorum lets one of two nodes continue after "${cliName()} fenced", and needs --storage`,
        )
        .choices(['majority', 'votequorum'] as const),
    )
    .option(
      '--accept-history <index>',
      'start although changed reducers give another state for the stored log. This can change confirmed results. The error names the index',
      wholeNumber({ min: 1 }),
    )
    .option('--insecure', 'let everybody who reaches the port act as an operator, without a token')
    .option(
      '--allow-host <name>',
      "accept requests to this host name; repeat the option for each name. Addresses, localhost and this host's own name are always accepted",
      // An environment variable may contain several names, separated by spaces.
      (added, hosts: string[] = []) => [...hosts, ...added.toLowerCase().split(/\s+/)],
    )
    .option(
      '--tls-cert <file>',
      'certificate from your own CA in PEM, instead of one from "tls enable"; read again at SIGHUP',
    )
    .option('--tls-key <file>', 'key of the certificate')
    .option(
      '--operator <path>',
      'create a socket file that serves all requests without a token. Only root and the user of the service can open it (default: /run/GROUP/operator; none with --insecure)',
    )
    .option(
      '--config-prefix <prefix>',
      `prefix of the service's keys in Corosync's map${program.configPrefix === undefined ? '; default: quorate.GROUP.' : ''}`,
      program.configPrefix,
    )
    .addOption(
      cli
        .createOption(
          '--drain-timeout <duration>',
          'after SIGTERM, let running work finish for up to this long; a second signal cancels the wait',
        )
        .argParser(duration)
        .default(60_000, '1m'),
    )
    .addOption(
      cli
        .createOption(
          '--log-format <format>',
          'default: text under systemd and at a terminal, and otherwise json',
        )
        .choices(['text', 'json'] as const),
    )
    .addOption(
      new Option(
        '--dev',
        'run three nodes in this process, without Corosync, at --port and the next two ports, and a playground to crash them at the port after these. With --storage, they keep their data and the token, also if the code changes',
      ).conflicts(['directPort', 'advertise', 'policy', 'acceptHistory', 'operator', 'configPrefix']),
    )
    .action((options) => run(program, options as typeof options & Own))
}

async function run<M extends Machine, Own>(
  program: ServiceCli<M, Own>,
  options: Options & Own,
): Promise<void> {
  limitGarbage()
  if (options.dev) trapModules()
  phraseForCli()
  const log = await openLog(options.logFormat ?? (options.dev && 'text'))
  process.removeAllListeners('warning').on('warning', ({ message }) => log.warn(message))
  await start(program, options, log).catch((error: Error) => {
    if (!isJournal()) throw error
    // Plain output has no priority, and `doctor` looks for the last error.
    log.error(error.message)
    throw new CliError(error instanceof CliError ? error.exitCode : 1)
  })
}

async function start<M extends Machine, Own>(
  program: ServiceCli<M, Own>,
  options: Options & Own,
  log: Logger,
): Promise<void> {
  // Read the files first: errors in them must be reported before anything is opened.
  const files = openFiles(options)
  const service = program.service(options)
  process.on('SIGHUP', () => reload(files, log))
  const signal = interruption()
  const interrupted = once(signal, 'abort')
  const open = () =>
    startNode(service, { ...toStartOptions(options), ...files, examples: program.examples, log, signal })
  const node = await notifyReplay(open).catch((error) => {
    // SIGTERM or Ctrl-C during the start is a normal stop.
    if (error instanceof QuorateError && error.code === 'Aborted') return null
    throw error
  })
  if (node === null) return
  try {
    const ended = Promise.race([interrupted, node.closed])
    await (options.dev ? ended : supervise(node, ended, options.drainTimeout))
  } finally {
    await node.close()
  }
}

/** Leaves out the service's own options, whose names may mean something else to a node. */
function toStartOptions(options: Options): StartOptions {
  const { group, storage, dev, policy, acceptHistory, configPrefix } = options
  const { host, port, directPort, advertise, allowHost: allowedHosts = [] } = options
  // The verbs of this binary reach the nodes of --dev through their ports.
  const insecure = options.insecure ?? (dev && isLoopback(host ?? '127.0.0.1'))
  const operator = options.operator ?? (insecure || dev ? null : undefined)
  const access = { host, port, directPort, advertise, insecure, allowedHosts, operator }
  return { group, storage, dev, policy, acceptHistory, configPrefix, ...access }
}

/** Keeps systemd informed until `ended` resolves, and then drains the node. */
async function supervise<M extends Machine>(
  node: StartedNode<M>,
  ended: Promise<unknown>,
  deadlineMs: number,
): Promise<void> {
  const crashes = countCrashes(process.env['RUNTIME_DIRECTORY'], ownBuild !== undefined)
  node.service.addProblems(crashes.findProblems, { scope: 'node' })
  const systemd = notifySystemd(node.replica)
  await ended
  crashes.reset()
  await node.drain({ deadlineMs, signal: interruption(sameSignalMs) })
  systemd.stopping()
}

/** Files that are read again while the service runs. */
interface Files {
  readonly tls: Tls | null
}

function openFiles({ advertise, tlsCert: cert, tlsKey: key }: Options): Files {
  if (advertise !== undefined && !(/^https?:\/\//i.test(advertise) && URL.canParse(advertise))) {
    throw new UsageError(`--advertise must be a URL such as https://node1.example:8090 (got '${advertise}').`)
  }
  if ((cert === undefined) !== (key === undefined)) {
    throw new UsageError('--tls-cert and --tls-key must be given together.')
  }
  return {
    tls: cert === undefined || key === undefined ? null : new Tls({ cert, key }),
  }
}

function reload({ tls }: Files, log: Logger): void {
  if (tls === null) return
  try {
    tls.reload()
    log.info('Reloaded the certificate of --tls-cert')
  } catch (error) {
    log.error((error as Error).message)
  }
}

/**
 * Returns an `AbortSignal` that fires at the first SIGTERM or SIGINT. Later signals have no effect: npm,
 * timeout(1) and a terminal may each send the same signal, and the second must not kill a process that is
 * shutting down.
 *
 * @param afterMs signals within this time from now are ignored
 */
export function interruption(afterMs: number = 0): AbortSignal {
  const controller = new AbortController()
  const fromMs = performance.now() + afterMs
  for (const name of ['SIGTERM', 'SIGINT'] as const) {
    process.on(name, () => {
      if (performance.now() >= fromMs) controller.abort()
    })
  }
  return controller.signal
}
