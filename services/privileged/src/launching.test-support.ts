// A process that a test can kill. It prints the process id of a daemon that its command has started.

import { launch } from './commands.test-support.ts'
import { ownLauncher } from './index.ts'

// Like a real daemon, it drops its parent's environment and moves to a new session.
const startDaemon = `env -i setsid sh -c 'echo $$; exec sleep 1000' & wait`

const pid = await launch(ownLauncher, startDaemon).pid()
console.log(String(pid))
