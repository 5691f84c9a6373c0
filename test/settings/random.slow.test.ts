// `QUORATE_SETTINGS_SEEDS=1000 npm test -- settings/random` runs more seeds, and so does `npm run test:all`.

import { test } from 'uvu'
import { playSeed } from './play.ts'

const seeds = Number(
  process.env['QUORATE_SETTINGS_SEEDS'] ?? (process.env['QUORATE_TEST_ALL'] === '1' ? 1_000 : 30),
)

test(`the group and its maps follow the rules in ${seeds} random runs`, async () => {
  for (let seed = 1; seed <= seeds; seed++) await playSeed(seed)
})

test.run()
