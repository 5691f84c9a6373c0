// Installs the dependencies, for a host that runs Quorate from a clone.

import { bootstrap } from './bootstrap.mjs'

bootstrap()
