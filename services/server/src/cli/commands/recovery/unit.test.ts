// How `recover` and `reset` find the data directory of a unit. test/deploy/hosts runs them under systemd.

import { test } from 'uvu'
import { is } from 'uvu/assert'
import { findStorage } from './unit.ts'

const Environment = 'NODE_ENV=production QUORATE_STORAGE=/var/lib/shop QUORATE_OPERATOR=/run/shop/operator'

test('the settings file overrides the unit, as it does for systemd', () => {
  is(findStorage({ Environment }, {}), '/var/lib/shop')
  is(findStorage({ Environment }, { QUORATE_STORAGE: '/srv/shop' }), '/srv/shop')
  is(findStorage({ Environment: `${Environment} "QUORATE_STORAGE=/srv/my shop"` }, {}), '/srv/my shop')
})

test('the directory is never guessed', () => {
  is(findStorage({ Environment: 'OLD_QUORATE_STORAGE=/var/lib/shop' }, {}), null)
  is(findStorage({ Environment }, { QUORATE_STORAGE: '' }), null)
  is(findStorage({ Environment }, { QUORATE_STORAGE: 'data' }), null)
  is(findStorage({ Environment, BindPaths: '/srv/shop:/var/lib/shop:rbind' }, {}), null)
  is(findStorage({ Environment, RootDirectory: '/srv/root' }, {}), null)
  is(findStorage({ Environment, ExecStart: '{ argv[]=/usr/bin/shop --storage /srv/shop }' }, {}), null)
})

test.run()
