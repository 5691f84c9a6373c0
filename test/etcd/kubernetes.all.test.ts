// Kubernetes keeps its state in the store, with a client certificate, while one host dies and returns.

import { generateKeyPairSync } from 'node:crypto'
import { openSync, readFileSync, writeFileSync } from 'node:fs'
import { equal, is, match, ok } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import { findMissing, peers } from '../support/peers.ts'
import { waitUntil } from '../support/wait-until.ts'
import { Hosts } from './hosts.ts'

const test = clusterTest('Kubernetes', findMissing('apiserver', 'controllerManager', 'kubectl'))

let hosts: Hosts

const server = 'https://127.0.0.1:6443'

function start(binary: string, options: Readonly<Record<string, string | number>>): void {
  const args = Object.entries(options).map(([name, value]) => `--${name}=${value}`)
  const log = openSync(hosts.file('kubernetes.log'), 'a')
  hosts.clientHost.spawn(binary, args, { stdio: ['ignore', log, log] })
}

const tryKubectl = (args: string, input?: object) =>
  hosts.clientHost.exec(
    peers.kubectl,
    [
      '--kubeconfig',
      hosts.file('kubeconfig'),
      '--cache-dir',
      hosts.file('cache'),
      '--request-timeout=20s',
      ...args.split(' '),
    ],
    { timeoutMs: 120_000, ...(input && { input: JSON.stringify(input) }) },
  )

async function kubectl(args: string, input?: object): Promise<string> {
  const { code, stdout, stderr } = await tryKubectl(args, input)

  is(
    code,
    0,
    `kubectl ${args}: ${stderr}\n${readFileSync(hosts.file('kubernetes.log'), 'utf8').slice(-3_000)}`,
  )

  return stdout
}

const waitForCount = (resource: string, count: number): Promise<void> =>
  waitUntil(async () => {
    const { code, stdout } = await tryKubectl(`get ${resource} -o name`)
    return code === 0 && stdout.split('\n').length - 1 === count
  }, `there are ${count} ${resource}`)

const configMap = (name: string, data: object = {}, metadata: object = {}) => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  data,
  metadata: { name, namespace: 'shop', ...metadata },
})

const configMapsPath = '/api/v1/namespaces/shop/configmaps'
let firstVersion: string

test.before(async () => {
  hosts = await Hosts.start()
  await hosts.quorate('tls', 'client', 'kubernetes', '--role', 'operator', '--out', hosts.file('kubernetes'))

  const key = hosts.file('sa.key')
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2_048 })
  writeFileSync(key, privateKey.export({ type: 'pkcs1', format: 'pem' }))
  writeFileSync(hosts.file('tokens.csv'), 'tok,admin,1,system:masters\n')

  const config = {
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': 'x',
    clusters: [{ name: 'x', cluster: { server, 'insecure-skip-tls-verify': true } }],
    users: [{ name: 'x', user: { token: 'tok' } }],
    contexts: [{ name: 'x', context: { cluster: 'x', user: 'x', namespace: 'shop' } }],
  }
  writeFileSync(hosts.file('kubeconfig'), JSON.stringify(config))

  start(peers.apiserver, {
    'etcd-servers': hosts.urls.join(),
    'etcd-cafile': hosts.file('ca.pem'),
    'etcd-certfile': hosts.file('kubernetes.crt'),
    'etcd-keyfile': hosts.file('kubernetes.key'),
    'etcd-compaction-interval': '8s',
    'event-ttl': '5s',
    'cert-dir': hosts.file('certs'),
    'bind-address': '127.0.0.1',
    'advertise-address': '127.0.0.1',
    'secure-port': 6443,
    'endpoint-reconciler-type': 'none',
    'service-cluster-ip-range': '10.96.0.0/24',
    'service-account-key-file': key,
    'service-account-signing-key-file': key,
    'service-account-issuer': 'https://127.0.0.1',
    'token-auth-file': hosts.file('tokens.csv'),
    'authorization-mode': 'RBAC',
  })

  await waitUntil(async () => (await tryKubectl('get --raw /readyz')).code === 0, 'the API server is ready')

  start(peers.controllerManager, {
    kubeconfig: hosts.file('kubeconfig'),
    'secure-port': 0,
    'service-account-private-key-file': key,
    // Without a supervisor, a controller that misses one renewal would not return.
    'leader-elect': 'false',
  })
})

test('objects are created, changed, listed in pages, watched and deleted', async () => {
  await kubectl('create namespace shop')
  firstVersion = JSON.parse(await kubectl('create -o json -f -', configMap('a'))).metadata.resourceVersion
  await kubectl('create -f -', configMap('large', { text: 'x'.repeat(1_000_000) }))
  await kubectl('create -f -', configMap('b'))
  await kubectl('label configmap a colour=red')
  await kubectl('delete configmap b')

  const watched = await kubectl(
    `get --raw ${configMapsPath}?watch=1&timeoutSeconds=2&fieldSelector=metadata.name=b&resourceVersion=${firstVersion}`,
  )
  equal(
    watched
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line).type),
    ['ADDED', 'DELETED'],
  )
  match(await kubectl('get configmaps --chunk-size=2 -o name'), /^configmap\/a\n(.*\n)?configmap\/large\n$/)
  // An update that is based on an outdated version is rejected.
  match(
    (await tryKubectl('replace -f -', configMap('a', { late: '' }, { resourceVersion: firstVersion })))
      .stderr,
    /Conflict/,
  )

  const initial = 'sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true'
  match(
    await kubectl(
      `get --raw ${configMapsPath}?watch=1&timeoutSeconds=3&fieldSelector=metadata.name=a&${initial}`,
    ),
    /ADDED.*\n.*BOOKMARK.*initial-events-end/,
  )
})

test('a deployment gets its pods while a host is down, and they are garbage-collected after it returns', async () => {
  await hosts.kill(2)

  // The client sends calls to the dead host until its pings have failed, as it does with etcd.
  await waitUntil(async () => {
    const { code, stderr } = await tryKubectl('create deployment web --image=none --replicas=20')
    return code === 0 || stderr.includes('already exists')
  }, 'the deployment exists')
  await waitForCount('pods', 20)

  await hosts.revive(2)
  await kubectl('delete deployment web')
  await waitForCount('pods', 0)
})

test('events expire, old versions are compacted, and the namespace can be deleted', async () => {
  const event = {
    apiVersion: 'v1',
    kind: 'Event',
    metadata: { name: 'e' },
    involvedObject: { namespace: 'shop' },
  }

  await kubectl('create -f -', event)
  await waitForCount('events', 0)

  const getOldVersion = `get --raw ${configMapsPath}?resourceVersionMatch=Exact&resourceVersion=${firstVersion}&limit=1`
  await waitUntil(
    async () => /Expired|too old/.test((await tryKubectl(getOldVersion)).stderr),
    'the old version is gone',
  )

  // A connection that was opened before host 2 died fails only when it is used again.
  await waitUntil(async () => {
    const { code, stderr } = await tryKubectl('delete namespace shop --wait=false')
    return code === 0 || stderr.includes('NotFound')
  }, 'the namespace is deleted')
  await waitUntil(
    async () => /NotFound/.test((await tryKubectl('get namespace shop')).stderr),
    'the namespace is gone',
  )

  ok((await kubectl('get --raw /readyz')).startsWith('ok'))
})

test.after(() => hosts?.[Symbol.asyncDispose]())

test.run()
