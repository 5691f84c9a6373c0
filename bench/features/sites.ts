// A *site* is a set of servers with the same amount of unrelated data, and the clients that call them. Quorate's
// sites have `quorate serve`, the board, and an embedded replica of the board. Each is a group of one node with
// a data directory, and all share one Corosync daemon.

import { join } from 'node:path'
import { type Connection, connect, JobClient, LockClient, StoreClient } from '@quorate/client'
import { openReplica, type Replica } from '@quorate/core'
import { cpgTransport } from '@quorate/cpg-transport'
import { openStorage } from '@quorate/storage'
import { readThreadsCpuUs } from '../support/cpu-time.ts'
import type { CommandLine } from '../support/line-program.ts'
import { type service as boardService, machine } from './board/service.ts'
import { type Api, ClientApi, HttpApi } from './interfaces/api.ts'
import { Cli } from './interfaces/cli.ts'
import { GrpcClient } from './interfaces/grpc.ts'
import { Server } from './processes.ts'

export interface SiteOptions {
  readonly programs: Readonly<Record<'quorate' | 'board' | 'etcd', CommandLine>>
  readonly daemonPid: number

  /** A folder on a disk. */
  readonly folder: string
}

/** The part of a site that etcd has too. */
export interface EtcdSite {
  /** Multiplies the amount of unrelated data. */
  readonly scale: number

  readonly grpc: GrpcClient
  readServerCpuUs(): number
}

/** A node of a service, with the clients that every service has. */
interface Node {
  readonly server: Server
  readonly access: {
    readonly urls: readonly string[]
    readonly token: string
    readonly responseTimeoutMs: number
  }
  readonly http: HttpApi
  readonly cli: Cli
}

export interface Site extends EtcdSite, Node {
  /** A folder for the files of commands. */
  readonly folder: string

  readonly client: Api
  readonly store: StoreClient
  readonly locks: LockClient
  readonly jobs: JobClient
  readonly board: Node & { readonly client: Connection<typeof boardService> }
  readonly embedded: Replica<typeof machine>
}

/** On a busy host, a node can take several seconds to respond while it is being filled. */
const responseTimeoutMs = 60_000

export async function startSite({ programs, daemonPid, folder }: SiteOptions, scale: number): Promise<Site> {
  const port = 8000 + scale
  const [quorate, board, embedded] = await Promise.all([
    startNode(programs.quorate, ['serve'], join(folder, `quorate${scale}`), port),
    startNode(programs.board, [], join(folder, `board${scale}`), port + 100),
    startEmbedded(join(folder, `embedded${scale}`), `embedded${scale}`),
  ])
  const { access } = quorate

  return {
    ...quorate,
    scale,
    folder,
    grpc: new GrpcClient(port, access.token),
    client: new ClientApi(access),
    store: new StoreClient(access),
    locks: new LockClient(access),
    jobs: new JobClient(access),
    board: { ...board, client: connect(board.access.urls, { token: board.access.token, responseTimeoutMs }) },
    embedded,
    readServerCpuUs: () =>
      quorate.server.readCpuUs() + board.server.readCpuUs() + readThreadsCpuUs(daemonPid),
  }
}

async function startNode(
  program: CommandLine,
  verb: readonly string[],
  path: string,
  port: number,
): Promise<Node> {
  const socket = `/run/operator${port}`
  const server = new Server([
    ...program,
    ...verb,
    ...['--group', `group${port}`, '--config-prefix', 'quorate.', '--storage', path, '--operator', socket],
    ...['--port', `${port}`, '--direct-port', `${port + 1000}`],
  ])

  const createToken = ['token', 'create', 'bench', '--role', 'operator', '--url', `unix:${socket}`]
  const token = (await server.untilResponds(() => new Cli(program).run(createToken))).trim()
  const url = `http://127.0.0.1:${port}`

  return {
    server,
    access: { urls: [url], token, responseTimeoutMs },
    http: new HttpApi(port, token),
    cli: new Cli(program, { QUORATE_URL: url, QUORATE_TOKEN: token }),
  }
}

async function startEmbedded(path: string, group: string): Promise<Replica<typeof machine>> {
  const replica = await openReplica({
    machine,
    group,
    transport: cpgTransport(),
    storage: await openStorage({ path }),
  })
  replica.perform({ deliver: () => {} }, { concurrency: 16 })

  await replica.ready({ deadlineMs: 60_000 })
  return replica
}

/** Starts etcd with its defaults, which listens on port 2379. */
export async function startEtcdSite({ programs, folder }: SiteOptions): Promise<EtcdSite> {
  const server = new Server([...programs.etcd, '--data-dir', join(folder, 'etcd'), '--log-level', 'warn'])
  const grpc = new GrpcClient(2379)
  await server.untilResponds(() => grpc.dropHistory())

  return { scale: 1, grpc, readServerCpuUs: () => server.readCpuUs() }
}
