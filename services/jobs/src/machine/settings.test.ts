import { test } from 'uvu'
import { sweepSettings } from '../../../../test/support/sweep.ts'
import { settings } from './settings.ts'

test('a setting counts exactly, or is refused', () => sweepSettings(settings))

test.run()
