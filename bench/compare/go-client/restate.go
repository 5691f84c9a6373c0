// Runs the counter and transfer workloads on Restate, through its HTTP/2 ingress. The handlers are in
// ../restate-handlers.mjs.

package main

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http2"
)

const (
	adminPort      = "9070"
	startupTimeout = 5 * time.Minute
	retryInterval  = 200 * time.Millisecond
)

// h2cClient speaks HTTP/2 without TLS.
var h2cClient = http.Client{Transport: &http2.Transport{
	AllowHTTP: true,
	DialTLS: func(network, address string, _ *tls.Config) (net.Conn, error) {
		return net.Dial(network, address)
	},
}}

func restateCommands(endpoints []string) commands {
	registerHandlers(endpoints[0])

	atLeader := func(call func(bank)) func(load) any {
		return func(l load) any {
			leader := findRestateLeader(endpoints)
			return l.measure(func(int) { call(leader) })
		}
	}

	return commands{
		"counter":    atLeader(increment),
		"transfer":   atLeader(transfer),
		"countWrong": func(load) any { return countWrong(findRestateLeader(endpoints)) },
	}
}

// findRestateLeader returns the leader of the only partition. It runs the handlers, so its ingress is the fastest.
func findRestateLeader(endpoints []string) restateBank {
	nodeID := restateBank(endpoints[0]).call(0, "node", 0)
	return restateBank(endpoints[nodeID-1])
}

// registerHandlers retries tryRegister while the cluster starts up.
func registerHandlers(endpoint string) {
	deadline := time.Now().Add(startupTimeout)

	err := tryRegister(endpoint)
	for err != nil && time.Now().Before(deadline) {
		time.Sleep(retryInterval)
		err = tryRegister(endpoint)
	}
	check(err)
}

// tryRegister tells Restate that each node has the handlers at its loopback address, and makes a test call.
func tryRegister(endpoint string) error {
	host, _, _ := strings.Cut(endpoint, ":")
	if _, err := post(host+":"+adminPort+"/deployments", `{"uri": "http://127.0.0.1:9080"}`); err != nil {
		return err
	}

	_, err := post(endpoint+"/account/0/node", "0")
	return err
}

// A restateBank implements bank through the ingress at this host and port.
type restateBank string

func (b restateBank) increment()                { b.call(counterAccount, "add", 1) }
func (b restateBank) transfer(from, to int)     { b.call(from, "transfer", to) }
func (b restateBank) balance(account int) int64 { return b.call(account, "add", 0) }

func (b restateBank) call(account int, handler string, input int) int64 {
	url := fmt.Sprintf("%s/account/%d/%s", b, account, handler)
	body := must(post(url, fmt.Sprint(input)))
	return must(strconv.ParseInt(body, 10, 64))
}

func post(url, input string) (string, error) {
	response, err := h2cClient.Post("http://"+url, "application/json", strings.NewReader(input))
	if err != nil {
		return "", err
	}
	defer response.Body.Close()

	body, err := io.ReadAll(response.Body)
	if response.StatusCode >= 300 {
		return "", fmt.Errorf("%s returned %s: %s", url, response.Status, body)
	}
	return string(body), err
}
