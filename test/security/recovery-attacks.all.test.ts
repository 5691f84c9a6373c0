// The service's user attacks `recover` and `reset`, which root runs on a host with systemd. Each test checks a
// guarantee in docs/operate/security.md. The host is the only voter, so every reset starts an empty group.

import { is, match, not } from 'uvu/assert'
import { checkFails, untilOutput } from '../deploy/hosts/notes.ts'
import { bootFresh, host, hostSuite } from '../deploy/hosts/set-up.ts'

const test = hostSuite('attacks on recover and reset')

const commands = ['quorate recover --unchecked --yes', 'quorate reset --yes']
const asService = 'setpriv --reuid=quorate --regid=quorate --clear-groups'
const dropInPath = '/etc/systemd/system/quorate.service.d/test.conf'

const run = (script: string): Promise<string> => host(1).run(script)
const untilReady = (): Promise<string> => untilOutput(1, 'quorate status', /^All nodes are ready/)

/** Returns the name, owner, mode and time of the last change of each file. */
const listFiles = (folder: string): Promise<string> => run(`find ${folder} -printf '%p %u %m %C@\\n' | sort`)

test.before(async () => {
  await bootFresh([1])
  await run('apt install ./quorate_0.3.0_amd64.deb; quorate cluster init --patient')
})

test.before.each(async () => {
  await run(`systemctl stop quorate; rm -rf /var/lib/quorate /srv/* /tmp/report ${dropInPath}
    sed -i '/^NODE_OPTIONS=/d; /^QUORATE_STORAGE=/d' /etc/default/quorate
    systemctl daemon-reload; systemctl reset-failed; systemctl start quorate; quorate kv put key value`)
})

/** Runs `code` in each child process of the commands, as an attacker with a debugger could. */
async function hijackChild(code: string): Promise<void> {
  host(1).write(
    '/opt/hijack.cjs',
    `if (process.argv.includes('--json')) { const fs = require('node:fs'); ${code} }`,
  )
  await run('echo NODE_OPTIONS=--require=/opt/hijack.cjs >>/etc/default/quorate')
}

async function changeUnit(settings: string): Promise<void> {
  host(1).write(dropInPath, `[Service]\n${settings}\n`)
  await run('systemctl daemon-reload')
}

test("symbolic links in the data directory lead neither command to root's files", async () => {
  // The target is a valid data directory, so that only the permissions protect it.
  await run('systemctl stop quorate; cp -r /var/lib/quorate /srv/target; chmod -R a+rX /srv/target')
  const before = await listFiles('/srv/target')
  const names = (await run('cd /srv/target; find . -mindepth 1')).trim().split('\n')

  for (const name of names) {
    for (const command of commands) {
      await run(`systemctl stop quorate; cd /var/lib/quorate; rm -rf ./*
        ${asService} sh -ec 'cp -r /srv/target/. .; rm -r ${name}; ln -s /srv/target/${name} ${name}'`)
      await host(1).exec(command)

      is(await listFiles('/srv/target'), before, `${command} with a link at ${name}`)
      is(await run('find /var/lib/quorate ! -user quorate'), '')
    }
  }
})

test("a hijacked child has no access to root's terminal, variables, groups or files", async () => {
  // Prints each terminal that it can reach, and types a line into it with TIOCSTI.
  host(1).write(
    '/opt/type.pl',
    `for my $path ('/dev/tty', map { "&=$_" } 0 .. 255) {
      open(my $file, "<$path") or next;
      next unless -t $file;
      print "terminal $path\\n";
      ioctl($file, 0x5412, my $key = $_) for split //, "typed\\n";
    }`,
  )
  await hijackChild(`const script = 'exec >/tmp/report; perl /opt/type.pl; id; env; ls -l /proc/$PPID/fd /proc/$PPID/cwd'
    require('node:child_process').execSync(script, { stdio: 'inherit' })`)

  const runInTerminal = (command: string): Promise<string> => {
    host(1).write(
      '/opt/session',
      `export ROOT_SECRET=1; exec 200>/opt/secret 201</dev/tty
      setpriv --groups=0,4 ${command}; read -t 1 line; echo "input: <$line>"`,
    )
    // At the end of its input, `script` would type Ctrl-D. This pipe has no end.
    return run("rm -f input; mkfifo input; script -qec 'bash /opt/session' /dev/null <>input")
  }

  // A process that merely changes its user does reach the terminal, so the checks below are meaningful.
  match(await runInTerminal(`${asService} perl /opt/type.pl`), 'terminal /dev/tty')

  for (const command of commands) {
    match(await runInTerminal(command), 'input: <>')

    const report = await run('cat /tmp/report; rm /tmp/report')
    match(report, /^uid=\d+\(quorate\) gid=\d+\(quorate\) groups=\d+\(quorate\)$/m)
    not.match(report, /terminal|ROOT_SECRET|\/root|\/opt\/secret|\/dev\/(tty|pts)/)
  }
})

test("a hijacked child's output neither controls root's terminal nor keeps the service stopped", async () => {
  const escapes = '\u001b]0;title\u0007\u009b2J\r\u202e'
  const results = [
    { stdout: JSON.stringify({ index: escapes, oldData: escapes }), stderr: escapes, code: 0 },
    { stdout: JSON.stringify({ index: { valueOf: 0, toString: 0 }, oldData: [] }), stderr: '', code: 0 },
    { stdout: escapes, stderr: '', code: 0 },
    { stdout: '', stderr: escapes, code: 1 },
  ]

  for (const result of results) {
    await hijackChild(`const { stdout, stderr, code } = ${JSON.stringify(result)}
      fs.writeSync(1, stdout); fs.writeSync(2, stderr); process.exit(code)`)

    for (const command of commands) {
      const { stdout, stderr } = await host(1).exec(command)

      not.match((stdout + stderr).replaceAll('\n', ''), /[\p{Cc}\p{Bidi_Control}]/u)
      not.match(await run('systemctl is-active quorate || true'), 'inactive')
    }
  }
})

test('if a child hangs, a hangup kills it and starts the service again', async () => {
  await hijackChild(
    "fs.writeFileSync('/tmp/report', String(process.pid)); for (;;) fs.readFileSync('/dev/null')",
  )

  await host(1).exec(
    'quorate reset --yes & until [ -s /tmp/report ]; do sleep 0.1; done; kill -HUP $!; wait $!',
  )

  await untilOutput(1, 'ls /proc/$(cat /tmp/report)', /No such file/)
  await untilOutput(1, 'quorate kv get key', /^value/)
})

test("the commands act as the unit's user, and never as the owner of the directory", async () => {
  await run(`systemctl stop quorate; cp -r /var/lib/quorate /srv/other; chown -R daemon /srv/other
    echo QUORATE_STORAGE=/srv/other >>/etc/default/quorate`)
  const before = await listFiles('/srv/other')

  for (const command of commands) await checkFails(1, command, /\/srv\/other/)

  is(await listFiles('/srv/other'), before)
})

test("root does not work in the user's directory, either with --storage or for a unit without a user", async () => {
  await run(`systemctl stop quorate; cp -a /var/lib/quorate /srv/data
    echo QUORATE_STORAGE=/srv/data >>/etc/default/quorate`)
  await changeUnit('User=\nExecStart=\nExecStart=/bin/false')
  const before = await listFiles('/srv/data')

  for (const command of commands) {
    for (const option of ['', '--storage /srv/data']) {
      await checkFails(1, `${command} ${option}`, /could lead root to other files/)
    }
  }

  is(await listFiles('/srv/data'), before)
})

test('the commands change the directory that an additional environment file names', async () => {
  await run(`systemctl stop quorate; cp -a /var/lib/quorate /srv/data
    echo QUORATE_STORAGE=/srv/data >/srv/settings`)
  await changeUnit('EnvironmentFile=/srv/settings')
  const before = await listFiles('/var/lib/quorate/storage')

  for (const command of commands) await run(command)

  await run('test -d /srv/data/old-*/storage')
  is(await listFiles('/var/lib/quorate/storage'), before)
})

test('the commands reject a unit that sees another directory at the same path', async () => {
  await run('systemctl stop quorate; cp -a /var/lib/quorate /srv/data; cp -a /srv/data /srv/hidden')
  await run('echo QUORATE_STORAGE=/srv/hidden >>/etc/default/quorate')
  await changeUnit('BindPaths=/srv/data:/srv/hidden')
  await run('systemctl start quorate')
  const before = await listFiles('/srv/hidden')

  for (const command of commands) await checkFails(1, command, /with --storage/)

  is(await listFiles('/srv/hidden'), before)
  await untilReady()
})

test("the service's user cannot use the commands to stop the unit", async () => {
  for (const command of commands) await checkFails(1, `${asService} ${command}`, /as root/)

  is(await run('quorate kv get key'), 'value')
})

test.run()
