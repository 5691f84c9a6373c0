// Backups and CA replacement. Continues with the hosts of jobs.ts.

import { equal, is, match } from 'uvu/assert'
import { greeting, host, hostSuite, runCase, untilSecure } from './set-up.ts'

const test = hostSuite('backups')

test('the nightly backup keeps the newest 14 files, and deletes nothing if it fails', async () => {
  const folder = '/var/backups/quorate'
  const listBackups = async (): Promise<string[]> => (await host(3).run(`ls -A ${folder}`)).trim().split('\n')

  match(await host(3).run('systemctl list-timers'), /quorate-backup\.timer +quorate-backup\.service/)
  match(await host(3).run(`quorate replay ${folder}/*`), /app\/greeting/)

  await host(3).run(`cd ${folder}; rm *; touch 200001{01..20}T020000Z.backup`)
  const old = await listBackups()
  await host(3).run('systemctl stop quorate')
  is((await host(3).exec('systemctl start quorate-backup')).code, 1)
  equal(await listBackups(), old)

  await host(3).run('systemctl start quorate quorate-backup')
  const kept = await listBackups()
  // The new backup and the newest 13 old ones remain.
  equal(kept.slice(0, -1), old.slice(-13))
  match(await host(3).run(`quorate replay ${folder}/${kept.at(-1)}`), /app\/greeting/)
})

test('a backup can be restored', async () => {
  await host(1).run('quorate kv delete app/greeting')
  await runCase('restore')

  is(await greeting(3), 'hello')

  await untilSecure(3)
})

test('after the CA is replaced, tokens still work, and the old CA does not', async () => {
  await host(1).run('cp ca.pem old.pem')
  await runCase('leak')
  for (const id of [1, 2, 3]) await untilSecure(id)

  // curl exits with 60 if it cannot verify the server's certificate.
  is((await host(1).exec('curl --cacert old.pem https://10.0.0.2:8090/healthz')).code, 60)
})

test.run()
