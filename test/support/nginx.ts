// A real nginx in front of a node. It buffers and compresses responses, and replaces the Host header.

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

/** The directives that docs/reference/http.md recommends for forwarding WebSocket upgrades. */
export const upgradeDirectives: string = readUpgradeDirectives()

function readUpgradeDirectives(): string {
  const page = readFileSync(join(root, 'docs/reference/http.md'), 'utf8')
  const directives = page.match(/proxy_(http_version|set_header) .*/g) ?? []
  return directives.join(' ')
}

/**
 * Writes a configuration with `directives` in its `http` block. Returns the command-line arguments that make
 * nginx use it and keep all its files in `folder`.
 */
export function configureNginx(folder: string, directives: string): string[] {
  const tempKinds = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']
  const tempPaths = tempKinds.map((kind) => `${kind}_temp_path ${folder}/${kind};`)
  const confPath = join(folder, 'conf')

  writeFileSync(
    confPath,
    `daemon off; master_process off; pid ${folder}/pid; error_log stderr;
     events {}
     http {
       access_log off;
       ${tempPaths.join(' ')}
       ${directives}
     }`,
  )
  return ['-p', folder, '-e', 'stderr', '-c', confPath]
}

export class Nginx implements AsyncDisposable {
  readonly url: string
  readonly #folder = temporaryFolder('nginx')
  readonly #process

  private constructor(port: number, target: string, location: string, directives: string) {
    this.url = `http://127.0.0.1:${port}${location.slice(0, -1)}`

    const args = configureNginx(
      this.#folder,
      `gzip on; gzip_proxied any; gzip_min_length 1; gzip_types *;
       server { listen 127.0.0.1:${port}; location ${location} { proxy_pass ${target}; ${directives} } }`,
    )
    this.#process = spawn('nginx', args, { stdio: 'inherit' })
  }

  /** Starts an nginx that forwards all requests below the path `location` to `target`. */
  static async open(target: string, location = '/', directives = ''): Promise<Nginx> {
    // Let the kernel pick a free port, then release it for nginx.
    const placeholder = createServer()
    const port = await listen(placeholder, 0)
    await new Promise((resolve) => placeholder.close(resolve))

    const nginx = new Nginx(port, target, location, directives)
    await waitUntil(() => fetch(nginx.url).then(Boolean, () => false))
    return nginx
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#process.kill()
    await once(this.#process, 'exit')
  }
}
