// test/guides/tutorial.long.test.ts runs `install` on real hosts.

import { readFileSync } from 'node:fs'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { formatFiles } from './files.ts'

const files = formatFiles({ name: 'quorate', group: 'quorate', directPort: 5405 }, '/usr/bin/node')

/** These depend on the application, or concern the jobs and the node list of `quorate`. */
const ownSettings = /^(Description|Documentation|Environment=|ExecStart=|CacheDirectory)|\.socket/

test("an installed service has the sandbox, the timeouts and the dependencies of the Debian package's units", () => {
  for (const unit of ['quorate.service', 'quorate-stop.service']) {
    const packaged = readFileSync(new URL(`../../../../../../debian/${unit}`, import.meta.url), 'utf8')
    const settings = packaged.split('\n').filter((line) => /^\w+=/.test(line) && !ownSettings.test(line))
    const installed = files[`/etc/systemd/system/${unit}`]?.split('\n') ?? []
    equal(
      settings.filter((line) => !installed.includes(line)),
      [],
    )
  }
})

test.run()
