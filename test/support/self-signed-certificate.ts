import { execFileSync } from 'node:child_process'
import { join } from 'node:path'

/** Creates a self-signed certificate for 127.0.0.1 and its private key. Returns the paths of both files. */
export function certify(folder: string, name: string): { cert: string; key: string } {
  const paths = { cert: join(folder, `${name}.crt`), key: join(folder, `${name}.key`) }

  const options = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-days', '2']
  const files = ['-keyout', paths.key, '-out', paths.cert]
  const subject = ['-subj', `/CN=${name}`, '-addext', 'subjectAltName=IP:127.0.0.1']
  execFileSync('openssl', ['req', '-x509', ...options, ...files, ...subject], { stdio: 'ignore' })

  return paths
}
