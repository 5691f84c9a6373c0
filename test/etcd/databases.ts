// Runs PostgreSQL under Patroni, which uses etcd's API to elect a primary, with the settings recommended in
// docs/services/etcd.md. All members run on the client host, and are identified by a small number.

import { type ChildProcess, execFileSync } from 'node:child_process'
import { mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import { peers } from '../support/peers.ts'
import { waitUntil } from '../support/wait-until.ts'
import type { Hosts } from './hosts.ts'

/** Patroni's timeouts, in seconds. */
export const timeouts = { ttl: 60, loop_wait: 5, retry_timeout: 25 }

/** Number of characters from the end of the log to include in an error. */
const logTailLength = 4_000

const postgresPortOf = (member: number): number => 5000 + member
const restApiPortOf = (member: number): number => 8000 + member

export class Databases {
  readonly #hosts: Hosts
  readonly #etcd3: object

  /** @param etcd3 settings for the `etcd3` section of Patroni's configuration */
  constructor(hosts: Hosts, etcd3: object) {
    this.#hosts = hosts
    this.#etcd3 = etcd3
  }

  /** Starts Patroni for a new member, as the user `postgres`. */
  start(member: number): ChildProcess {
    const folder = this.#hosts.file(`db${member}`)
    const configFile = `${folder}/patroni.yml`

    mkdirSync(folder)
    // JSON is valid YAML.
    writeFileSync(configFile, JSON.stringify(this.#createConfig(member, folder)))
    execFileSync('chown', ['-R', 'postgres', folder])

    const logFd = openSync(this.#logFile(member), 'a')
    const args = ['--reuid=postgres', '--regid=postgres', '--clear-groups', peers.patroni, configFile]
    return this.#hosts.clientHost.spawn('setpriv', args, { stdio: ['ignore', logFd, logFd], cwd: folder })
  }

  readLog(member: number): string {
    return readFileSync(this.#logFile(member), 'utf8')
  }

  /** Runs a statement, and returns its output or its error message. */
  async sql(member: number, statement: string): Promise<string> {
    const args = ['-h', '127.0.0.1', '-p', `${postgresPortOf(member)}`, '-U', 'postgres', '-Atc', statement]
    const { stdout, stderr } = await this.#hosts.clientHost.exec(`${peers.postgres}/psql`, args)
    return (stdout + stderr).trim()
  }

  /** Repeats a statement until it returns `expected`. On timeout, the error includes the member's log. */
  async waitForSql(member: number, statement: string, expected: string): Promise<void> {
    const returnsExpected = async (): Promise<boolean> => (await this.sql(member, statement)) === expected

    await waitUntil(returnsExpected, `${statement} gives ${expected}`).catch((error) => {
      throw new Error(`${error.message}\n${this.readLog(member).slice(-logTailLength)}`)
    })
  }

  #logFile(member: number): string {
    return this.#hosts.file(`db${member}.log`)
  }

  #createConfig(member: number, folder: string): object {
    const restApiAddress = `127.0.0.1:${restApiPortOf(member)}`
    const postgresAddress = `127.0.0.1:${postgresPortOf(member)}`

    return {
      scope: 'shop',
      namespace: '/patroni/',
      name: `db${member}`,
      restapi: { listen: restApiAddress, connect_address: restApiAddress },
      etcd3: { protocol: 'https', username: 'patroni', ...this.#etcd3 },
      bootstrap: { dcs: timeouts, initdb: ['no-sync', { auth: 'trust' }] },
      postgresql: {
        listen: postgresAddress,
        connect_address: postgresAddress,
        bin_dir: peers.postgres,
        data_dir: `${folder}/data`,
        pgpass: `${folder}/pgpass`,
        authentication: {
          superuser: { username: 'postgres', password: 'x' },
          replication: { username: 'replicator', password: 'x' },
        },
        parameters: {
          unix_socket_directories: folder,
          dynamic_shared_memory_type: 'mmap',
          shared_buffers: '16MB',
        },
      },
    }
  }
}
