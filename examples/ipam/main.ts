// The program of the allocator: see README.md.

import { serve } from '@quorate/server'
import { service } from './v2.ts'

await serve(service, { description: 'Leases IP addresses.', port: 8095 })
