// Generates load and measures it, on the commands of support/line-program.ts. The build of raft/peer includes this
// file too, so it must use only the standard library.

package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"runtime"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// gcPercent makes garbage collections rare, which leaves more CPU time for the servers.
const gcPercent = 800

// timerResolution is how much too late a timer may fire. See timerResolutionMs in support/callers.ts.
const timerResolution = time.Millisecond

// A load is a number of concurrent callers, each of which makes one call at a time.
type load struct {
	callers    int
	durationMs int

	// perSecond is the rate at which calls are due. If it is 0, a call is due as soon as a caller is free.
	perSecond int
}

type callStats struct {
	Count     int     `json:"count"`
	PerSecond float64 `json:"perSecond"`
	P50Us     int64   `json:"p50Us"`
	P99Us     int64   `json:"p99Us"`
}

// commands maps the name of each command to its handler, whose result is printed as JSON.
type commands map[string]func(load) any

// serveCommands executes commands until stdin is closed.
func serveCommands(handlers commands) {
	fmt.Println("ready")

	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		var name string
		var l load
		// The error is ignored because trailing arguments are optional.
		fmt.Fscan(strings.NewReader(lines.Text()), &name, &l.callers, &l.durationMs, &l.perSecond)

		result := handlers[name](l)
		fmt.Println(string(must(json.Marshal(result))))
	}
}

// loadEnd is the time after which the current load starts no more calls.
var loadEnd time.Time

// backOffOrExit pauses a caller. If the load would end first, it exits the caller's goroutine instead, because
// idle time at the end of a measurement would lower the rate.
func backOffOrExit(pause time.Duration) {
	if pause > time.Until(loadEnd) {
		runtime.Goexit()
	}
	time.Sleep(pause)
}

// measure repeats call for the duration of the load. It mirrors measureCalls in support/callers.ts.
func (l load) measure(call func(caller int)) callStats {
	var scheduled atomic.Int64
	var mutex sync.Mutex // guards latencies
	var latencies []time.Duration

	start := time.Now()
	loadEnd = start.Add(time.Duration(l.durationMs) * time.Millisecond)

	inParallel(l.callers, func(caller int) {
		for {
			index := scheduled.Add(1) - 1
			due := l.dueTime(index, start)

			// Always make the first call, so that there is a result.
			isOver := !due.Before(loadEnd) || !time.Now().Before(loadEnd)
			if index > 0 && isOver {
				return
			}
			time.Sleep(time.Until(due) - timerResolution)

			callStart := time.Now()
			if due.Before(callStart) {
				callStart = due
			}
			call(caller)
			latency := time.Since(callStart)

			mutex.Lock()
			latencies = append(latencies, latency)
			mutex.Unlock()
		}
	})

	return summarize(latencies, time.Since(start))
}

// dueTime returns when a call should start. That time is in the past if all callers were busy.
func (l load) dueTime(index int64, start time.Time) time.Time {
	if l.perSecond <= 0 {
		return time.Now()
	}
	return start.Add(time.Duration(index) * time.Second / time.Duration(l.perSecond))
}

// summarize sorts the latencies in place, and computes their statistics.
func summarize(latencies []time.Duration, elapsed time.Duration) callStats {
	sort.Slice(latencies, func(a, b int) bool { return latencies[a] < latencies[b] })

	count := len(latencies)
	return callStats{
		Count:     count,
		PerSecond: float64(count) / elapsed.Seconds(),
		P50Us:     latencies[count/2].Microseconds(),
		P99Us:     latencies[count*99/100].Microseconds(),
	}
}

// inParallel starts count goroutines, and waits for all of them.
func inParallel(count int, run func(index int)) {
	var running sync.WaitGroup
	running.Add(count)

	for index := 0; index < count; index++ {
		go func(index int) {
			defer running.Done()
			run(index)
		}(index)
	}
	running.Wait()
}

// must panics on an error, because any failed call invalidates the benchmark.
func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}
