// A real nginx in front of a node. It buffers and compresses answers, and replaces the Host header.

import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { listen } from '@quorate/server/internal'
import { temporaryFolder } from '../../scripts/temporary-folder.ts'
import { waitUntil } from './wait-until.ts'

export const hasNginx = spawnSync('nginx', ['-v']).error === undefined
if (!hasNginx) console.log('Tests with nginx are skipped. Install it: apt-get install nginx-light.')

export class Nginx implements AsyncDisposable {
  readonly url: string
  readonly #folder = temporaryFolder('nginx')
  readonly #process

  private constructor(port: number, target: string, location: string, directives: string) {
    this.url = `http://127.0.0.1:${port}${location.slice(0, -1)}`
    const kinds = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']
    writeFileSync(
      join(this.#folder, 'conf'),
      `daemon off; master_process off; pid ${this.#folder}/pid; error_log stderr;
       events {}
       http {
         access_log off; gzip on; gzip_proxied any; gzip_min_length 1; gzip_types *;
         ${kinds.map((kind) => `${kind}_temp_path ${this.#folder}/${kind};`).join(' ')}
         server { listen 127.0.0.1:${port}; location ${location} { proxy_pass ${target}; ${directives} } }
       }`,
    )
    const options = ['-p', this.#folder, '-e', 'stderr', '-c', join(this.#folder, 'conf')]
    this.#process = spawn('nginx', options, { stdio: 'inherit' })
  }

  /** Starts an nginx that forwards all requests below the path `location` to `target`. */
  static async open(target: string, location = '/', directives = ''): Promise<Nginx> {
    const free = createServer()
    const port = await listen(free, 0)
    await new Promise((resolve) => free.close(resolve))
    const nginx = new Nginx(port, target, location, directives)
    await waitUntil(() => fetch(nginx.url).then(Boolean, () => false))
    return nginx
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#process.kill()
    await once(this.#process, 'exit')
  }
}
