import { serve } from '@quorate/server'
import { service } from './service.ts'

await serve(service, { port: 8080 })
