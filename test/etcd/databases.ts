// PostgreSQL under Patroni on the client host, with the settings that services/store/etcd.md recommends.

import { type ChildProcess, execFileSync } from 'node:child_process'
import { mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import { peers } from '../support/peers.ts'
import { waitUntil } from '../support/wait-until.ts'
import type { Hosts } from './hosts.ts'

export const timeouts = { ttl: 60, loop_wait: 5, retry_timeout: 25 }

export class Databases {
  readonly #hosts: Hosts
  readonly #etcd3: object

  /** @param etcd3 Patroni's section of this name */
  constructor(hosts: Hosts, etcd3: object) {
    this.#hosts = hosts
    this.#etcd3 = etcd3
  }

  start(member: number): ChildProcess {
    const hosts = this.#hosts
    const folder = hosts.file(`db${member}`)
    mkdirSync(folder)
    const user = (username: string) => ({ username, password: 'x' })
    const config = {
      ...{ scope: 'shop', namespace: '/patroni/', name: `db${member}` },
      restapi: { listen: `127.0.0.1:800${member}`, connect_address: `127.0.0.1:800${member}` },
      etcd3: { protocol: 'https', username: 'patroni', ...this.#etcd3 },
      bootstrap: { dcs: timeouts, initdb: ['no-sync', { auth: 'trust' }] },
      postgresql: {
        ...{
          listen: `127.0.0.1:500${member}`,
          connect_address: `127.0.0.1:500${member}`,
          bin_dir: peers.postgres,
        },
        ...{ data_dir: `${folder}/data`, pgpass: `${folder}/pgpass` },
        authentication: { superuser: user('postgres'), replication: user('replicator') },
        parameters: {
          unix_socket_directories: folder,
          dynamic_shared_memory_type: 'mmap',
          shared_buffers: '16MB',
        },
      },
    }
    writeFileSync(`${folder}/patroni.yml`, JSON.stringify(config))
    execFileSync('chown', ['-R', 'postgres', folder])
    const log = openSync(hosts.file(`db${member}.log`), 'a')
    const asPostgres = ['--reuid=postgres', '--regid=postgres', '--clear-groups']
    const args = [...asPostgres, peers.patroni, `${folder}/patroni.yml`]
    return hosts.clientHost.spawn('setpriv', args, { stdio: ['ignore', log, log], cwd: folder })
  }

  readLog(member: number): string {
    return readFileSync(this.#hosts.file(`db${member}.log`), 'utf8')
  }

  /** Returns the output of a statement, or its error. */
  async sql(member: number, statement: string): Promise<string> {
    const args = ['-h', '127.0.0.1', '-p', `500${member}`, '-U', 'postgres', '-Atc', statement]
    const { stdout, stderr } = await this.#hosts.clientHost.exec(`${peers.postgres}/psql`, args)
    return (stdout + stderr).trim()
  }

  async untilSql(member: number, statement: string, expected: string): Promise<void> {
    const holds = async (): Promise<boolean> => (await this.sql(member, statement)) === expected
    await waitUntil(holds, `${statement} gives ${expected}`).catch((error) => {
      throw new Error(`${error.message}\n${this.readLog(member).slice(-4_000)}`)
    })
  }
}
