// Day-two operations for a user's service on three hosts: a bad build, a new host, and removing the package.
// The last tests check what its unit has in common with that of the package.

import { is, match, not } from 'uvu/assert'
import { checkFails, copyNotes, notesSettings, untilNotesReady, untilOutput } from './notes.ts'
import { boot, host, hostSuite, hosts, installCluster, invite, untilReady } from './set-up.ts'

const test = hostSuite('own service')

const checkInstalled = (id: number, file: string) =>
  host(id).run(`cmp ${file} /usr/local/lib/notes/notes.mjs`)

test('a build reads its variables from /etc/default, and reports a missing one', async () => {
  await installCluster()
  await copyNotes('notes-1.mjs', 1)
  await checkFails(1, './notes-1.mjs install', /\/etc\/default\/notes\b.*JWT_SECRET is not set/s)

  for (const target of hosts) {
    target.write('/etc/default/notes', notesSettings)
    match(await target.run('./notes-1.mjs install 2>&1'), /all groups.*Node\.js .*\/usr\/lib\/quorate/s)
  }

  await untilNotesReady(1)
  await host(1).run('notes call add; notes backup notes.backup')
  await checkFails(1, 'notes rollback', /no previous build/)
})

test('no other user can read the settings, and `doctor` finds each secret that is exposed later', async () => {
  const settings = ['/etc/default/notes', '/etc/default/quorate']
  for (const path of settings) await checkFails(1, `runuser -u quorate-job cat ${path}`, /Permission denied/)
  await checkFails(1, 'runuser -u quorate-job /usr/local/bin/notes status', /as root/)

  await host(1).run(`umask 077; touch /etc/quorate/api.key /etc/default/notes.bak
    echo API_KEY_FILE=/etc/quorate/api.key >>/etc/default/notes; chmod o+x /var/lib/notes`)
  await untilOutput(1, 'quorate doctor', /^ok +secrets /m)

  const added = ['/etc/quorate/api.key', '/etc/default/notes.bak']
  const paths = [...settings, ...added, '/etc/corosync/authkey', '/var/lib/notes/storage']
  await host(1).run(`chmod o+r ${paths.join(' ')}`)
  const report = await untilOutput(1, 'quorate doctor', /^warning +secrets /m)

  // The check of Corosync's key has its own advice, which comes first.
  for (const [, advice = ''] of report.matchAll(/"(chmod .*?)"/g)) await host(1).run(advice)

  is(await host(1).run(`find ${paths.join(' ')} -maxdepth 0 -perm /o=r; rm ${added.join(' ')}`), '')
})

test('an open handle delays neither a command nor a stop', async () => {
  match(await host(1).run('notes --help'), 'rollback')
  is(await host(1).run('systemctl stop notes; systemctl show -p Result notes'), 'Result=success\n')
  await host(1).run('systemctl start notes')
})

test('`install` shows the error that a build throws at startup', async () => {
  // Only systemd sets NOTIFY_SOCKET, so the build works as a CLI but fails as a service.
  await copyNotes('throws.mjs', 1, "if (process.env.NOTIFY_SOCKET) throw new Error('No database')")
  await checkFails(1, './throws.mjs install', /does not start: .*No database.*\nThe old build runs again/)
  await checkInstalled(1, 'notes-1.mjs')
})

test('`status` reports a build that keeps crashing, and its advice restores the old build', async () => {
  const crash = "setTimeout(() => { throw new Error('Connection lost') }, 20_000)"
  await copyNotes('crashes.mjs', 1, crash)
  await host(1).run('./crashes.mjs install')
  // Both builds have version 1, so the status must tell them apart by the suffix in parentheses.
  const versions = (await untilOutput(2, 'notes status', /VERSION/)).match(/1 \(\w+\)$/gm)
  is(new Set(versions).size, 2)

  const status = await untilOutput(2, 'notes status', /[Nn]ode 1.*crashed 2 times/s)
  not.match(status, /^All nodes are ready\. /)

  await checkFails(2, './crashes.mjs install', /keeps crashing on node 1/)
  match(await host(1).run('journalctl --unit=notes --priority=err'), 'Connection lost')

  await host(1).run(`${/"(notes rollback)"/.exec(status)?.[1]}`)
  await checkInstalled(1, 'notes-1.mjs')
  not.match(await untilNotesReady(2), 'VERSION')
})

test('`rollback` also recovers from a build that never becomes ready', async () => {
  await copyNotes('hangs.mjs', 1, 'if (process.env.NOTIFY_SOCKET) await new Promise(() => {})')
  const isStarting = '[ "$(systemctl show --value --property=SubState notes)" = start ]'
  await host(1).run(`./hangs.mjs install & until ${isStarting}; do sleep 0.1; done; kill -KILL $!`)

  await host(1).run('notes rollback')
  await checkInstalled(1, 'notes-1.mjs')
  await untilNotesReady(1)
})

test('a rollback that the data no longer allows leaves the service running', async () => {
  await copyNotes('notes-2.mjs', 2)
  for (const target of hosts) await target.run('./notes-2.mjs install')

  // Installing the same build again keeps the previous one.
  await host(1).run('./notes-2.mjs install')
  const readPid = (): Promise<string> => host(1).run('systemctl show --property=MainPID notes')
  const before = await readPid()

  await checkFails(1, 'notes rollback', /group already runs version 2.*has only version 1/)

  is(await readPid(), before)
})

test('`join` keeps an edited list of job users, and names the service that the new host lacks', async () => {
  await host(1).run('echo root >>/etc/quorate/job-users')
  await host(3).powerOff()
  await boot(3)
  await host(3).run('apt install ./quorate_0.3.0_amd64.deb; echo backup >>/etc/quorate/job-users')

  const printed = await host(3).run(`${await invite(1)} 2>&1`)
  is(await host(3).run("grep -v '^#' /etc/quorate/job-users"), 'quorate-job\nbackup\n')
  match(printed, /job-users.*\broot\b/)
  match(printed, /notes does not run on this host.*votes/)

  await untilReady()
  match((await host(3).exec('quorate doctor')).stdout, /^warning +service notes .*does not run on this host/m)
  match((await host(1).exec('quorate doctor')).stdout, /^warning +service notes .*[Nn]ode 3/m)

  await host(1).run(
    'scp /etc/default/notes 10.0.0.3:/etc/default; scp /usr/local/lib/notes/notes.mjs 10.0.0.3:',
  )
  await host(3).run('./notes.mjs install')
  await untilNotesReady(3)
  match((await host(3).exec('quorate doctor')).stdout, /^ok +service notes /m)
})

test('`join` names the job users that it adds to an unedited list', async () => {
  await boot(4)
  await host(4).run('apt install ./quorate_0.3.0_amd64.deb')

  match(await host(4).run(`${await invite(1)} 2>&1`), /Jobs can .*\broot\b/)

  await host(4).run('grep -x root /etc/quorate/job-users')
})

test('removing the package warns, and the service can still restart and uninstall', async () => {
  match(await host(3).run('apt remove quorate 2>&1'), /notes .*Node\.js/)
  not.match(
    await host(3).run('corosync-cmapctl uidgid.uid.'),
    `.${await host(3).run('printf $(id -u quorate)')} `,
  )

  await host(3).run('systemctl restart notes; notes call add; notes uninstall')
  await host(3).run('test ! -e /usr/local/lib/notes')
})

for (const [unit, port] of [
  ['quorate', 8090],
  ['notes', 8091],
] as const) {
  test(`the journal keeps every line of a burst from the unit ${unit}`, async () => {
    // By default, the journal keeps at most 60,000 lines of a unit in 30 s. Real requests would be too slow
    // to exceed that on a busy host, so another process of the unit prints the lines.
    const dropIn = `/etc/systemd/system/${unit}.service.d/burst.conf`
    host(2).write(dropIn, '[Service]\nExecStartPre=/usr/bin/seq --format=Audit:%%g 100000\n')

    await host(2).run(`systemctl daemon-reload; systemctl restart ${unit}
      rm ${dropIn}; systemctl daemon-reload; journalctl --sync`)

    is(await host(2).run(`journalctl --unit=${unit} --output=cat | grep -c '^Audit:[0-9]'`), '100000\n')
  })

  test(`the unit ${unit} names a line of its private settings that systemd drops`, async () => {
    const settings = `/etc/default/${unit}`
    await host(2).run(`chmod 600 ${settings}; sed -i '1i export QUORATE_JOB_KINDS=none' ${settings}`)

    const { code } = await host(2).exec(`systemctl restart ${unit}`)
    await host(2).run(`sed -i 1d ${settings}; systemctl restart ${unit}`)

    is(code, 1)
    await untilOutput(2, `journalctl --unit=${unit} --priority=err`, /line 1: .*"export"/)
  })

  test(`without procps, a reload of the unit ${unit} loads a renewed certificate`, async () => {
    const pem = `/etc/${unit}.pem`
    const issue = (name: string): string =>
      `openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=${name} -keyout - >${pem}
      chown ${unit} ${pem}; chmod 600 ${pem}`
    const readSubject = `openssl s_client -connect 127.0.0.1:${port} </dev/null | grep ^subject=`
    await host(2).run(`apt remove procps; test ! -e /bin/kill; ${issue('first')}
      printf 'QUORATE_PORT=${port}\\nQUORATE_TLS_CERT=${pem}\\nQUORATE_TLS_KEY=${pem}\\n' >>/etc/default/${unit}
      systemctl restart ${unit}`)
    await untilOutput(2, readSubject, /CN ?= ?first/)

    await host(2).run(`${issue('renewed')}; systemctl reload ${unit}`)

    await untilOutput(2, readSubject, /CN ?= ?renewed/)
  })
}

test('the service starts without a settings file', async () => {
  await host(2).run('rm /etc/default/quorate; systemctl restart quorate')

  is(await host(2).run('systemctl is-active quorate'), 'active\n')
})

test.run()
