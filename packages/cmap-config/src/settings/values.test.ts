import { SettingsSchema } from '@quorate/core/internal'
import { test } from 'uvu'
import { match } from 'uvu/assert'
import { z } from 'zod'
import { checkChanges } from './values.ts'

test('the reason for a rejected setting names its final newline', () => {
  const schema = new SettingsSchema(z.object({ gateway: z.ipv4().default('10.0.0.1') }))

  const { rejected } = checkChanges([{ property: 'gateway', value: '10.0.0.2\n' }], {
    schema,
    values: schema.defaults,
  })

  match(rejected.get('gateway') ?? '', 'newline')
})

test.run()
