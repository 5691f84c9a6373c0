// A process that a test can kill. It prints the process id of a daemon that its command has started.

import { launch } from './commands.test-support.ts'
import { ownLauncher } from './index.ts'

console.log(`${await launch(ownLauncher, `env -i setsid sh -c 'echo $$; exec sleep 1000' & wait`).pid()}`)
