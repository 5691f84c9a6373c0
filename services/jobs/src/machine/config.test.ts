import { test } from 'uvu'
import { sweepSettings } from '../../../../test/support/sweep.ts'
import { config } from './config.ts'

test('a setting counts exactly, or is refused', () => sweepSettings(config))

test.run()
