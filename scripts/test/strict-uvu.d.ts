export { type Callback, suite, type Test, test } from '../../node_modules/uvu/index.js'
