// Serves the latest version of the IP address allocator over HTTP, with a CLI. See README.md.

import { serve } from '@quorate/server'
import { service } from './v2.ts'

await serve(service, { description: 'Leases IP addresses.', port: 8095 })
