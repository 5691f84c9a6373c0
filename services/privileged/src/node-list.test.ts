// Tests the node list editor in a temporary folder, with a fake `systemctl` that records its arguments.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { editNodeList, leaveCluster, managedMark, type NodeEntry } from './node-list.ts'

const editorScript = join(import.meta.dirname, 'node-list.pl')

const formatNode = (nodeid: number, name: string, extra: string = ''): string =>
  `  node {\n    nodeid: ${nodeid}\n    name: ${name}\n    ring0_addr: 10.0.0.${nodeid}\n${extra}  }\n`

const formatConf = (...nodes: readonly string[]): string =>
  `${managedMark}\ntotem {\n  token: 1000\n}\nnodelist {\n${nodes.join('')}}\nquorum {\n  provider: corosync_votequorum\n}\n`

const founder = formatNode(1, 'a', '    # Set by hand {for now}, see :-}\n    quorum_votes: 2\n')

const entry = (nodeid: number, name: string, ...addresses: string[]): NodeEntry => ({
  nodeid,
  name,
  addresses: addresses.length > 0 ? addresses : [`10.0.0.${nodeid}`],
})

async function openEditor(conf: string = formatConf(founder)) {
  const folder = temporaryFolder('editor')
  const etc = join(folder, 'etc')
  const storage = join(folder, 'data')
  const socket = join(folder, 'socket')

  for (const directory of [etc, storage]) mkdirSync(directory)
  writeFileSync(join(etc, 'corosync.conf'), conf)
  writeFileSync(join(etc, 'authkey'), 'key')
  writeFileSync(join(folder, 'systemctl'), `#!/bin/sh\necho "$@" >>${folder}/calls`, { mode: 0o755 })

  const env = { PATH: `${folder}:${process.env['PATH']}` }
  const server = createServer({ allowHalfOpen: true }, (connection) => {
    const child = spawn('perl', [editorScript, etc, storage, folder], {
      env,
      stdio: ['pipe', 'pipe', 'ignore'],
    })
    connection.pipe(child.stdin)
    child.stdout.pipe(connection)
  })

  await once(server.listen(socket), 'listening')

  return {
    folder,
    socket,
    read: () => readFileSync(join(etc, 'corosync.conf'), 'utf8'),
    tryEdit: (added: readonly NodeEntry[], removed: readonly number[] = []): Promise<string> =>
      editNodeList(socket, { added, removed }).then(
        () => 'accepted',
        ({ message }) => message,
      ),
    [Symbol.asyncDispose]: async () => void server.close(),
  }
}

test('the editor adds and removes entries, even concurrently or repeatedly, and keeps everything else', async () => {
  await using editor = await openEditor()
  const added = [entry(2, 'b'), entry(12, 'c')]

  await Promise.all([1, 2, 3].map(() => editNodeList(editor.socket, { added, removed: [7] })))
  is(editor.read(), formatConf(founder, formatNode(2, 'b'), formatNode(12, 'c')))

  await editNodeList(editor.socket, { added: [entry(3, 'b')], removed: [2] })
  is(editor.read(), formatConf(founder, formatNode(12, 'c'), formatNode(3, 'b')))

  await editNodeList(editor.socket, { added: [], removed: [1] })
  is(editor.read(), formatConf(formatNode(12, 'c'), formatNode(3, 'b')))
})

test('the editor accepts only node entries, and no list that Corosync would reject', async () => {
  await using editor = await openEditor()

  for (const character of ['\n', '\r', '\t', '\0', '{', '}', '#', '$', '/', '\\', '"', 'ü', '\nleave\n']) {
    for (const hostile of [entry(2, `b${character}c`), entry(2, 'b', `10.0.0.2${character}1`)]) {
      is(await editor.tryEdit([entry(3, 'c'), hostile]), 'Invalid request', JSON.stringify(hostile))
    }
  }
  for (const nodeid of [0, -1, 1.5, 1e6]) {
    is(await editor.tryEdit([entry(nodeid, 'b', '::2')]), 'Invalid request')
  }

  match(await editor.tryEdit([entry(2, 'a')]), /has the name a/)
  match(await editor.tryEdit([entry(2, 'b', '10.0.0.1')]), /has the address/)
  match(await editor.tryEdit([entry(2, 'b', '10.0.0.2', '10.0.1.2')]), /for each link/)
  match(await editor.tryEdit([], [1]), /No node would be left/)
  is(editor.read(), formatConf(founder))
})

test('the editor never touches a cluster that is managed externally', async () => {
  const conf = formatConf(founder).replace(managedMark, '')
  await using editor = await openEditor(conf)

  match(await editor.tryEdit([entry(2, 'b')]), /does not manage/)
  match(await leaveCluster(editor.socket).catch(({ message }) => message), /does not manage/)
  equal([editor.read(), readdirSync(editor.folder).sort()], [conf, ['data', 'etc', 'socket', 'systemctl']])
})

test('a host that leaves stops the service before Corosync, and keeps only an archive of its data', async () => {
  await using editor = await openEditor()

  // The service and `cluster join` may both ask.
  await Promise.all([1, 2].map(() => leaveCluster(editor.socket)))

  match(readFileSync(join(editor.folder, 'calls'), 'utf8'), /^stop quorate\ndisable .* corosync\n$/)
  equal(readdirSync(join(editor.folder, 'etc')), [])
  match(
    `${readdirSync(editor.folder).filter((name) => name.startsWith('data'))}`,
    /^data\.removed-\d{8}T\d{6}Z$/,
  )
})

test('a host without a data directory can leave', async () => {
  await using editor = await openEditor()

  rmdirSync(join(editor.folder, 'data'))
  await leaveCluster(editor.socket)

  equal(readdirSync(join(editor.folder, 'etc')), [])
})

test('a file with a byte order mark, with CRLF or without a final newline is edited like any other', async () => {
  const conf = formatConf(founder, formatNode(2, 'b'))

  for (const saved of [`\ufeff${conf}`, conf.replaceAll('\n', '\r\n'), conf.trimEnd()]) {
    await using editor = await openEditor(saved)

    match(await editor.tryEdit([entry(3, 'b')]), /Another node has the name b/)
    is(await editor.tryEdit([entry(3, 'c')], [2]), 'accepted')
    is(editor.read().replaceAll('\r', '').trimEnd(), formatConf(founder, formatNode(3, 'c')).trimEnd())
  }
})

test.run()
