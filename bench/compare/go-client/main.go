// Command go-client puts load on etcd or on Quorate's gRPC interface. It is written in Go because a JavaScript client
// would use half of the host's CPU time and hold these servers back. It speaks the line-based protocol of
// support/line-program.ts.
//
// Usage: go-client HOST:PORT...
package main

import (
	"math/rand"
	"os"
	"runtime/debug"
	"sync/atomic"
)

func main() {
	debug.SetGCPercent(gcPercent)

	serveCommands(etcdCommands(os.Args[1:]))
}

const accountCount = 1000

// counterAccount is one extra account, which transfers never touch.
const counterAccount = accountCount

// expectedBalances holds the sum of the confirmed changes to each account.
var expectedBalances [accountCount + 1]atomic.Int64

func increment(b etcdBank) {
	b.increment()
	expectedBalances[counterAccount].Add(1)
}

// transfer moves one unit between two different random accounts.
func transfer(b etcdBank) {
	from := rand.Intn(accountCount)
	to := (from + 1 + rand.Intn(accountCount-1)) % accountCount

	b.transfer(from, to)
	expectedBalances[from].Add(-1)
	expectedBalances[to].Add(1)
}

// countWrong returns the number of accounts whose balance differs from the confirmed changes.
func countWrong(b etcdBank) int64 {
	var wrong atomic.Int64
	const readers = 16

	inParallel(readers, func(reader int) {
		for account := reader; account <= counterAccount; account += readers {
			if b.balance(account) != expectedBalances[account].Load() {
				wrong.Add(1)
			}
		}
	})
	return wrong.Load()
}
