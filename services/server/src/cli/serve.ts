// Turns a service into a binary. By default, the binary runs one node on this host's Corosync, and with
// `--dev` it runs three nodes in one process. Given a subcommand, or verb, it acts as a client or an
// administration tool instead (see verbs.ts).
//
// `startNode` opens the node itself. This file adds the command line, signal handling and systemd support.

import { once } from 'node:events'
import { type Machine, QuorateError } from '@quorate/core'
import { trapModules } from '@quorate/core/internal'
import { notifyReplay, notifySystemd } from '@quorate/monitor/systemd'
import { summaryOf } from '@quorate/util'
import type { Logger } from 'pino'
import { isLoopback } from '../adapters/http/listen.ts'
import { Tls } from '../adapters/tls/files.ts'
import { countCrashes } from '../admin/status/crashes.ts'
import { limitGarbage } from '../overload/garbage.ts'
import { cliName, phraseForCli, setCliName } from '../service/cli-name.ts'
import type { Service } from '../service/define-service.ts'
import { ownBuild } from './build/own-build.ts'
import { duration } from './command-line/duration.ts'
import { exitCodes } from './command-line/exit-codes.ts'
import {
  type AnyCommand,
  CliError,
  type Command,
  createCli,
  findFirstError,
  InvalidArgumentError,
  Option,
  openProcessIo,
  readEnvironment,
  runWithIo,
  sameSignalMs,
  splitList,
  UsageError,
  wholeNumber,
} from './command-line/index.ts'
import { checkSettingsFile, checkVariables } from './environment.ts'
import { isJournal } from './host/journal.ts'
import { type LogFormat, openLog } from './log.ts'
import type { StartOptions } from './start/options.ts'
import { type StartedNode, startNode } from './start/start-node.ts'
import { addVerbs } from './verbs.ts'

const defaultPort = 8080
const portMax = 65_535
const defaultDrainTimeoutMs = 60_000

/** Default distance between an installed node's client port and its direct port. */
const directPortOffset = 10_000

/** How long open handles may keep the process alive after a verb has finished or a node has stopped. */
const exitGraceMs = { verb: 500, node: 5_000 }

/** Describes a service's binary. `Own` is the type of the options that are specific to the service. */
export interface ServiceCli<M extends Machine, Own = object> {
  /** Creates the service from the parsed command-line options. */
  readonly service: (options: Own & Pick<Options, 'dev' | 'port' | 'tlsCert'>) => Service<M>

  /** Name of the binary. */
  readonly name: string

  /** Purpose of the service, for `--help`. */
  readonly description: string

  /** Port to listen on, unless `--port` overrides it. */
  readonly port: number

  /**
   * Port of the direct channel between the nodes, unless `--direct-port` overrides it. Default: `port` +
   * 10,000 after `install`, so that a firewall can admit it, and otherwise any free port.
   */
  readonly directPort?: number

  /** Group of replicas, unless `--group` overrides it. Default: the name of the binary. */
  readonly group?: string

  /** Key prefix in Corosync's map, unless `--config-prefix` overrides it. Default: `quorate.GROUP.` */
  readonly configPrefix?: string

  /** Adds service-specific options. Each can also be set by an environment variable. */
  readonly addOptions?: (cli: Command) => Command<[], Own & Record<string, unknown>>

  /**
   * Returns example shell commands for nodes with these URLs. `--dev` prints them.
   *
   * @param token an access token with the operator role
   */
  readonly examples?: (urls: readonly string[], token: string) => readonly string[]
}

interface DevOption {
  readonly dev?: true | undefined
}

/** The parsed command-line options that every node accepts. */
export interface Options extends DevOption {
  readonly group: string
  readonly host?: string | undefined
  readonly port: number
  readonly directPort: number
  readonly storage?: string | undefined
  readonly inMemory?: true | undefined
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
  serviceOrProgram: Service | ServiceCli<Machine>,
  options: Partial<ServiceCli<Machine>> = {},
): Promise<void> {
  const program = 'machine' in serviceOrProgram ? withDefaults(serviceOrProgram, options) : serviceOrProgram
  const { name, port, group = name, directPort = deriveDirectPort(port) } = program

  setCliName(name)
  if (ownBuild !== undefined) ownBuild.isLoading = false

  const { io, catchSignals, setExitCode } = openProcessIo()
  const createService: typeof program.service = (parsed) => withBuildId(program.service(parsed))
  const cli = serveCommand({ ...program, service: createService })

  // Catch signals only for verbs, because a node installs its own handlers.
  cli.hook('preSubcommand', catchSignals)

  let graceMs = exitGraceMs.verb
  cli.hook('preAction', (root, command) => {
    if (command === root) graceMs = exitGraceMs.node
  })

  addVerbs(cli, createService({ ...cli.opts(), port }), { port, group, directPort }, io)
  rejectUnknownVerbs(cli)

  const exitCode = await runWithIo(cli, process.argv.slice(2), io)
  setExitCode(exitCode)
  forceExitAfter(graceMs)
}

/**
 * Because the CLI also runs without a verb, commander would report a mistyped verb as a surplus argument. Call
 * this after adding the verbs, which would otherwise inherit these settings.
 */
function rejectUnknownVerbs(cli: Command): void {
  cli.allowExcessArguments().passThroughOptions()

  cli.hook('preAction', (root, command) => {
    const [verb] = root.args
    if (command === root && verb !== undefined) root.error(`error: unknown command '${verb}'`)
  })
}

function deriveDirectPort(port: number): number {
  return port + directPortOffset > portMax ? port - directPortOffset : port + directPortOffset
}

/** Exits after a grace period, but never while output is still buffered for a slow reader such as a pager. */
function forceExitAfter(graceMs: number): void {
  const timer = setInterval(() => {
    const isFlushed = process.stdout.writableLength + process.stderr.writableLength === 0
    if (isFlushed) process.exit()
  }, graceMs)
  timer.unref()
}

/** Appends the build's id to the version, so that `status` can tell two builds of the same version apart. */
function withBuildId(service: Service): Service {
  if (ownBuild === undefined) return service

  const build = service.build === undefined ? ownBuild.id : `${service.build}+${ownBuild.id}`
  return { ...service, build }
}

function withDefaults(service: Service, program: Partial<ServiceCli<Machine>>): ServiceCli<Machine> {
  const { name = service.machine.name, port = defaultPort, description = `The service ${name}.` } = program
  return { ...program, service: () => service, name, port, description }
}

/** Creates a command that runs a node and has no verbs, so that it can be embedded in a larger CLI. */
export function serveCommand<M extends Machine, Own = object>(program: ServiceCli<M, Own>): Command {
  const cli = createCli(
    program.name,
    `${program.description} Runs one node on this host's Corosync, until SIGTERM. The voters follow the node list of corosync.conf.`,
  )

  // Every option that is created through `cli` can also be set in the environment.
  cli.createOption = (flags, description) => readEnvironment(new Option(flags, description))
  program.addOptions?.(cli)

  return addCommonOptions(cli, program).action((options) =>
    runNodeProcess(program, cli, options as typeof options & Own),
  )
}

/** Declares the options that are parsed into {@link Options}. */
function addCommonOptions<M extends Machine, Own>(cli: Command, program: ServiceCli<M, Own>) {
  const parsePort = wholeNumber({ max: portMax })
  const prefixDefaultHelp = program.configPrefix === undefined ? '; default: quorate.GROUP.' : ''

  return cli
    .option('--group <name>', 'name of the group of replicas', program.group ?? program.name)
    .option(
      '--host <address>',
      'address to listen on (default: 127.0.0.1, and all addresses after "tls enable")',
    )
    .option('--port <n>', 'port to listen on; 0 stands for any free one', parsePort, program.port)
    .option(
      '--direct-port <n>',
      "TCP port for reads and state transfers between the nodes, on the addresses of Corosync's links; 0 stands for any free one",
      parsePort,
      program.directPort ?? 0,
    )
    .option(
      '--advertise <url>',
      'where clients and web pages on other hosts reach this node (default: the address that it listens on; if it listens on all, the address of this node in corosync.conf)',
    )
    .option(
      '--storage <dir>',
      'keep the state in this folder, so that it survives a restart of all nodes. Required, except with --in-memory or --dev',
    )
    .addOption(
      new Option(
        '--in-memory',
        'run without --storage. Confirmed writes can be lost if a majority of the voters stops at the same time',
      ).conflicts('storage'),
    )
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
      '--allow-host <names>',
      "accept requests to these host names, such as a.example.com,b.example.com. Addresses, localhost and this host's own name are always accepted",
      addHostNames,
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
      `prefix of the service's keys in Corosync's map${prefixDefaultHelp}`,
      program.configPrefix,
    )
    .addOption(
      cli
        .createOption(
          '--drain-timeout <duration>',
          'after SIGTERM, let running work finish for up to this long; a second signal cancels the wait',
        )
        .argParser(duration)
        .default(defaultDrainTimeoutMs, '1m'),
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
}

function addHostNames(text: string, earlierNames: readonly string[] = []): string[] {
  const names = splitList(text.toLowerCase())

  // A URL, a name with a port or a wildcard would never match a request. An IPv6 address does no harm.
  const isValid = (name: string): boolean => /^[\w.-]*$|^\[?[\da-f]*:[\da-f]*:[\da-f:.]*\]?$/.test(name)
  if (!names.every(isValid)) {
    throw new InvalidArgumentError(
      'It must be host names without a port, such as a.example.com,b.example.com.',
    )
  }
  return [...earlierNames, ...names]
}

/** Applies the process-wide settings for a node, opens the log, and runs the node. */
async function runNodeProcess<M extends Machine, Own>(
  program: ServiceCli<M, Own>,
  cli: AnyCommand,
  options: Options & Own,
): Promise<void> {
  limitGarbage()
  if (options.dev) trapModules()
  phraseForCli()

  const defaultLogFormat = options.dev ? 'text' : undefined
  const log = await openLog(options.logFormat ?? defaultLogFormat)
  process.removeAllListeners('warning').on('warning', ({ message }) => log.warn(message))

  try {
    checkVariables(cli, log)
    checkSettingsFile(cliName(), log)

    await runUntilStopped(program, options, log)
  } catch (error) {
    if (!isJournal()) throw error

    // `doctor` looks for the last line with error priority, and only lines from the log have a priority.
    log.error(summaryOf(error as Error))
    const firstError = findFirstError(error)
    throw new CliError(firstError instanceof CliError ? firstError.exitCode : exitCodes.failure)
  }
}

async function runUntilStopped<M extends Machine, Own>(
  program: ServiceCli<M, Own>,
  options: Options & Own,
  log: Logger,
): Promise<void> {
  // Report invalid options and certificate files before anything is opened.
  checkAdvertisedUrl(options)
  const tls = loadCertificate(options)
  const service = program.service(options)

  process.on('SIGHUP', () => reloadCertificate(tls, log))
  const signal = interruption()
  const interrupted = once(signal, 'abort')

  const startOptions = { ...toStartOptions(options), tls, examples: program.examples, log, signal }
  const node = await notifyReplay(() => startNode(service, startOptions)).catch((error) => {
    // SIGTERM or Ctrl-C during startup is a normal stop.
    if (error instanceof QuorateError && error.code === 'Aborted') return null
    throw error
  })
  if (node === null) return

  try {
    const stopping = Promise.race([interrupted, node.closed])
    if (options.dev) {
      await stopping
    } else {
      await supervise(node, stopping, options.drainTimeout)
    }
  } finally {
    await node.close()
  }
}

/** Picks the common options, because a service-specific option's name may mean something else to a node. */
function toStartOptions(options: Options): StartOptions {
  const { group, storage, inMemory, dev, policy, acceptHistory, configPrefix } = options
  const { host, port, directPort, advertise, allowHost: allowedHosts = [] } = options

  // With --dev, the verbs reach the nodes through their ports rather than through an operator socket.
  const insecure = options.insecure ?? (dev && isLoopback(host ?? '127.0.0.1'))
  const omitsSocket = options.operator === undefined && (insecure || dev)
  const operator = omitsSocket ? null : options.operator

  const access = { host, port, directPort, advertise, insecure, allowedHosts, operator }
  return { group, storage, inMemory, dev, policy, acceptHistory, configPrefix, ...access }
}

/** Keeps systemd informed until `stopping` resolves, and then drains the node. */
async function supervise<M extends Machine>(
  node: StartedNode<M>,
  stopping: Promise<unknown>,
  drainTimeoutMs: number,
): Promise<void> {
  const isSingleFileBuild = ownBuild !== undefined
  const crashes = countCrashes(process.env['RUNTIME_DIRECTORY'], isSingleFileBuild)
  node.service.addProblems(crashes.findProblems, { scope: 'node' })
  const systemd = notifySystemd(node.replica)

  await stopping
  crashes.reset()

  // A second signal cuts the drain short, unless it is just a duplicate of the first.
  await node.drain({ deadlineMs: drainTimeoutMs, signal: interruption(sameSignalMs) })
  systemd.stopping()
}

function checkAdvertisedUrl({ advertise }: Options): void {
  if (advertise === undefined) return

  if (!/^https?:\/\//i.test(advertise) || !URL.canParse(advertise)) {
    throw new UsageError(`--advertise must be a URL such as https://node1.example:8090 (got '${advertise}').`)
  }
}

function loadCertificate({ tlsCert: cert, tlsKey: key }: Options): Tls | null {
  if (cert === undefined && key === undefined) return null
  if (cert === undefined || key === undefined) {
    throw new UsageError('--tls-cert and --tls-key must be given together.')
  }

  return new Tls({ cert, key })
}

function reloadCertificate(tls: Tls | null, log: Logger): void {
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
 * @param afterMs how long to ignore signals at first
 */
export function interruption(afterMs: number = 0): AbortSignal {
  const controller = new AbortController()
  const ignoreUntilMs = performance.now() + afterMs

  for (const name of ['SIGTERM', 'SIGINT'] as const) {
    process.on(name, () => {
      if (performance.now() >= ignoreUntilMs) controller.abort()
    })
  }

  return controller.signal
}
