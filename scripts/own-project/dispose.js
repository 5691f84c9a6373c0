// Before Node.js 24, a new realm lacks the symbols that `using` needs. Jest adds them in the same way.

Symbol.dispose ??= Symbol.for('nodejs.dispose')
Symbol.asyncDispose ??= Symbol.for('nodejs.asyncDispose')
