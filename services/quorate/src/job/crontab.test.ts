import { execFileSync } from 'node:child_process'
import type { JobSpec } from '@quorate/client'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { type CrontabOptions, findCrontabOwner, isSystemCrontab, translateCrontab } from './crontab.ts'
import { findSecrets } from './crontab-heuristics.ts'
import { parseJobFile } from './yaml.ts'

const translate = (crontab: string, options: Partial<CrontabOptions> = {}) => {
  const text = translateCrontab(crontab, { hasUsers: false, timeZone: 'UTC', ...options })
  const jobs: Record<string, JobSpec> = {}

  for (const [name, { whenLost, ...spec }] of Object.entries(parseJobFile(text, 'crontab'))) {
    is(whenLost, 'fail', 'Cron never runs a command twice')
    jobs[name] = spec
  }
  return { text, jobs }
}

/** Returns the job of a crontab with a single entry. */
function translateEntry(crontab: string): JobSpec {
  const [job, ...others] = Object.values(translate(crontab).jobs)
  is(others.length, 0)
  return job as JobSpec
}

test('each entry becomes a job, named after its executable', () => {
  const crontab = `
# Nightly
0 2 * * *	/usr/local/bin/backup.sh /data
*/5 * * * * cd /srv/app && LANG=C ./backup.sh
@daily [ -x /usr/bin/clean ] && clean`

  equal(translate(crontab).jobs, {
    'backup.sh': { cron: '0 2 * * *', command: '/usr/local/bin/backup.sh /data' },
    'backup.sh-2': { cron: '*/5 * * * *', command: 'cd /srv/app && LANG=C ./backup.sh' },
    clean: { cron: '@daily', command: '[ -x /usr/bin/clean ] && clean' },
  })
  match(translate(crontab).text, /^# Nightly\nbackup\.sh:\n/)
})

test('a job that runs all scripts in a folder is named after the folder', () => {
  const { jobs } = translate(
    `
17 * * * * root cd / && run-parts --report /etc/cron.hourly
25 6 * * * root test -x /usr/sbin/anacron || { cd / && run-parts --report /etc/cron.daily; }`,
    { hasUsers: true },
  )

  equal(Object.keys(jobs), ['cron.hourly', 'cron.daily'])
})

test('a job is not named after the words that precede its executable', () => {
  const { jobs } = translate(`
57 0 * * 0 if [ -x /usr/share/mdadm/checkarray ] && [ $(date +\\%d) -le 7 ]; then /usr/share/mdadm/checkarray --all; fi
2 * * * * if [ -x /usr/sbin/logcheck ]; then nice -n10 /usr/sbin/logcheck; fi
0 4 * * * nice -n 19 ionice -c3 /opt/backup.sh`)

  equal(Object.keys(jobs), ['checkarray', 'logcheck', 'backup.sh'])
})

test('a job is not named after an interpreter, a wrapper, a check or a delay', () => {
  const names = {
    "test -x /usr/bin/renew && perl -e 'sleep int(rand(60))' && renew -q": 'renew',
    'command -v collect > /dev/null && collect 1 1': 'collect',
    'sleep 30; /usr/bin/python3 -u /srv/report.py': 'report.py',
    'cat /srv/list | /usr/bin/env LANG=C timeout 5m send': 'send',
    'flock -n /run/x.lock /usr/bin/nice bash /srv/sync.sh': 'sync.sh',
    "perl -e 'print 1'": 'perl',
  }

  for (const [command, name] of Object.entries(names)) {
    equal(Object.keys(translate(`@daily ${command}`).jobs), [name])
  }
})

test('the jobs of a file in /etc/cron.d are named after that file', () => {
  const { jobs } = translate('@daily root cat /a >/b\n@hourly root find /c', {
    hasUsers: true,
    file: 'web1/etc/cron.d/shop',
  })
  equal(Object.keys(jobs), ['shop', 'shop-2'])
})

test('a job is not named after the shell command `.` or the file that it reads', () => {
  equal(Object.keys(translate('0 2 * * * . /etc/profile; backup\n0 3 * * * . /srv/all').jobs), [
    'backup',
    'job',
  ])
})

test('a crontab whose lines name users is recognized by its path', () => {
  for (const file of ['/etc/crontab', '/etc/../etc/cron.d/php', 'web1/etc/crontab']) {
    is(isSystemCrontab(file), true, file)
  }
  for (const file of ['my/crontab', '-']) is(isSystemCrontab(file), false, file)
})

test("a command's user comes from its line, or is set for the whole crontab", () => {
  const system = translate('0 2 * * * www-data php cron.php', { hasUsers: true })
  equal(system.jobs, { 'cron.php': { cron: '0 2 * * *', command: 'php cron.php', user: 'www-data' } })
  equal(translate('0 2 * * * true', { user: 'ann' }).jobs['true']?.user, 'ann')
})

test("a user's crontab is recognized by its path", () => {
  const files = ['/var/spool/cron/crontabs/ann', 'web1/var/spool/cron/ann', '/home/ann/crontab', '-']
  equal(files.map(findCrontabOwner), ['ann', 'ann', undefined, undefined])
})

test('the day and the weekday must both match if either starts with *', () => {
  // In our dialect, a `+` before the weekday requires both fields to match.
  const schedules = {
    '0 0 1-7 * */7': '0 0 1-7 * +*/7',
    '0 0 */2 * 1': '0 0 */2 * +1',
    '0 0 13 * 5': '0 0 13 * 5',
    '0 0 */2 * *': '0 0 */2 * *',
  }

  for (const [unix, ours] of Object.entries(schedules)) is(translateEntry(`${unix} true`).cron, ours)
})

test('variables apply to the lines after them', () => {
  const { jobs } = translate(`
0 1 * * * first
CRON_TZ = Europe/Berlin
RANDOM_DELAY=5
HOME=/srv
GREETING="hello you"
0 2 * * * second`)

  equal(jobs, {
    first: { cron: '0 1 * * *', command: 'first' },
    second: {
      cron: '0 2 * * *',
      timeZone: 'Europe/Berlin',
      delay: '5m',
      command: 'second',
      directory: '/srv',
      env: { HOME: '/srv', GREETING: 'hello you' },
    },
  })
})

test('the shell and the standard input of a command are kept', () => {
  const run = (crontab: string): string =>
    execFileSync('sh', ['-c', translateEntry(crontab).command as string], { encoding: 'utf8' })

  // In a crontab, the first unescaped % starts the standard input, and each further one is a newline.
  is(run(`* * * * * echo "it's 10\\%"`), "it's 10%\n")
  is(run("* * * * * cat # quietly%it's%two lines"), "it's\ntwo lines\n")
  is(run('* * * * * cat%Joe,%%50\\% off%'), 'Joe,\n\n50% off\n')
  is(run('* * * * * cat%'), '')
  is(run("* * * * * printf '\\%s' 'a\\\\.b'"), 'a\\.b')
  is(run('* * * * * cat; echo \\\\%a'), 'a\n\\\n')
  is(run('SHELL=/bin/bash\n* * * * * [[ 1 == 1 ]] && echo "$0"'), '/bin/bash\n')
  equal(translateEntry('SHELL=/bin/bash\n* * * * * flock -c true lock').env, { SHELL: '/bin/bash' })
  is(translateEntry('SHELL=/bin/sh\n* * * * * true').env, undefined)
})

test('comments say what could not be translated', () => {
  const crontab = 'MAILTO=ann\n@reboot start\n* * * * nothing\n0 0 31 2 * never\n'

  const text = translateCrontab(crontab, { hasUsers: false, user: undefined, timeZone: 'UTC' })

  equal(
    text.split('\n').map((line) => /^# (.*): not translated, because /.exec(line)?.[1]),
    ['MAILTO=ann', '@reboot start', '* * * * nothing', '0 0 31 2 * never', undefined],
  )
})

test('a range that ends with `sun` is not translated, because cron treats it as empty', () => {
  const { text, jobs } = translate('0 2 * * fri-sun weekend\n0 2 * * sun-tue begin\n')
  equal(Object.keys(jobs), ['begin'])
  match(text, /^# 0 2 \* \* fri-sun weekend: not translated, because /)
})

test('lines that other cron implementations interpret differently are flagged', () => {
  match(translate('CRON_TZ=Asia/Tokyo\n0 2 * * * true\n').text, /^# CRON_TZ=Asia\/Tokyo: .* Debian/)

  const countWarnings = (crontab: string): number => {
    const warnings: string[] = []
    translate(crontab, { warn: (warning) => warnings.push(warning) })
    return warnings.length
  }
  equal(['0 2 * * * true', '0 2 * * * true\n', '0 2 * * * true\n# End'].map(countWarnings), [1, 0, 0])
})

test('variables that look like passwords are detected, but paths to passwords are not', () => {
  const crontab = `
PGPASSWORD=hunter2
api_key = "abc"
DATABASE=postgres://ann:hunter2@db/shop
PGPASSFILE=/etc/pgpass
TOKEN_FILE=/etc/token
SECRET=""
KEYBOARD=de
HOME_PAGE=https://example.org:8443/a@b
# 0 1 * * * OLD_PASSWORD=hunter2 backup
0 2 * * * MYSQL_PWD=hunter2 TOKEN=$(cat /etc/token) PGPASSWORD=again backup`

  equal(findSecrets(crontab), ['PGPASSWORD', 'api_key', 'DATABASE', 'MYSQL_PWD'])
})

test('a line that disables itself gets a warning, which also appears as a comment above its job', () => {
  const collectWarnings = (command: string): string[] => {
    const warnings: string[] = []
    const { text, jobs } = translate(`0 2 * * * ${command}\n`, { warn: (line) => warnings.push(line) })

    is(Object.keys(jobs).length, 1)
    for (const warning of warnings) match(text, `# ${warning}\n`)

    return warnings
  }

  // From Debian 12's e2fsprogs, anacron, certbot, ntpsec, sysstat and /etc/crontab, plus two other spellings.
  for (const command of [
    'test -e /run/systemd/system || SERVICE_MODE=1 /sbin/e2scrub_all -A -r',
    '[ -x /etc/init.d/anacron ] && if [ ! -d /run/systemd/system ]; then /usr/sbin/invoke-rc.d anacron start; fi',
    String.raw`test -x /usr/bin/certbot -a \! -d /run/systemd/system && certbot -q renew`,
    'if [ ! -d /run/systemd/system ] && [ -x /usr/libexec/ntpsec/rotate-stats ] ; then rotate-stats ; fi',
    'command -v debian-sa1 > /dev/null && debian-sa1 1 1',
    'cd / && run-parts --report /etc/cron.hourly',
    '[ -d "/run/systemd/system/" ] || work',
    '[ -d /run/systemd/system ] && exit 0; work',
  ]) {
    match(collectWarnings(command).join(), /systemd/, command)
  }

  const daily = collectWarnings(
    'test -x /usr/sbin/anacron || { cd / && run-parts --report /etc/cron.daily; }',
  )
  match(daily.join(), /anacron.*systemd/)
  for (const command of ['systemctl reload nginx', '[ -d /run/systemd/system ] && systemctl reload nginx']) {
    equal(collectWarnings(command), [], command)
  }
})

test.run()
