// A real nginx in front of a node. It buffers and compresses answers, and replaces the Host header.

import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { listen } from '@quorate/server/internal'
import { temporaryFolder } from './temporary-folder.ts'
import { waitUntil } from './wait-until.ts'
import { root } from './workspace.ts'

export const hasNginx = spawnSync('nginx', ['-v']).error === undefined
if (!hasNginx) console.error('Tests with nginx are skipped. Install it: apt-get install nginx-light.')

/** The lines of docs/internals/websocket.md that let nginx pass upgrades on. */
export const upgradeDirectives: string = (
  readFileSync(join(root, 'docs/internals/websocket.md'), 'utf8').match(
    /proxy_(http_version|set_header) .*/g,
  ) ?? []
).join(' ')

/**
 * Writes a configuration with these directives for HTTP. Returns the arguments with which nginx stays within
 * `folder`.
 */
export function configureNginx(folder: string, directives: string): string[] {
  const kinds = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']
  writeFileSync(
    join(folder, 'conf'),
    `daemon off; master_process off; pid ${folder}/pid; error_log stderr;
     events {}
     http {
       access_log off;
       ${kinds.map((kind) => `${kind}_temp_path ${folder}/${kind};`).join(' ')}
       ${directives}
     }`,
  )
  return ['-p', folder, '-e', 'stderr', '-c', join(folder, 'conf')]
}

export class Nginx implements AsyncDisposable {
  readonly url: string
  readonly #folder = temporaryFolder('nginx')
  readonly #process

  private constructor(port: number, target: string, location: string, directives: string) {
    this.url = `http://127.0.0.1:${port}${location.slice(0, -1)}`
    const options = configureNginx(
      this.#folder,
      `gzip on; gzip_proxied any; gzip_min_length 1; gzip_types *;
       server { listen 127.0.0.1:${port}; location ${location} { proxy_pass ${target}; ${directives} } }`,
    )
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
