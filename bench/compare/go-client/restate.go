// The counter and the transfers on Restate, through its HTTP/2 ingress. ../restate-node.mjs has the handlers.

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

var cleartext = http.Client{Transport: &http2.Transport{
	AllowHTTP: true,
	DialTLS:   func(network, address string, _ *tls.Config) (net.Conn, error) { return net.Dial(network, address) },
}}

func restateCommands(endpoints []string) commands {
	register(endpoints[0])
	// The leader of the only partition runs the handlers. Its ingress is the fastest.
	leader := func() restateBank { return restateBank(endpoints[restateBank(endpoints[0]).call(0, "node", 0)-1]) }
	atLeader := func(call func(bank)) func(load) any {
		return func(l load) any {
			b := leader()
			return l.measure(func(int) { call(b) })
		}
	}
	return commands{
		"counter":    atLeader(increment),
		"transfer":   atLeader(transfer),
		"countWrong": func(load) any { return countWrong(leader()) },
	}
}

// Waits for the cluster, and tells it that each node finds the handlers at its loopback address.
func register(endpoint string) {
	host, _, _ := strings.Cut(endpoint, ":")
	for deadline := time.Now().Add(5 * time.Minute); ; time.Sleep(200 * time.Millisecond) {
		_, err := post(host+":9070/deployments", `{"uri": "http://127.0.0.1:9080"}`)
		if err == nil {
			_, err = post(endpoint+"/account/0/node", "0")
		}
		if err == nil || time.Now().After(deadline) {
			check(err)
			return
		}
	}
}

// Host and port of an ingress.
type restateBank string

func (b restateBank) increment()                { b.call(counter, "add", 1) }
func (b restateBank) transfer(from, to int)     { b.call(from, "transfer", to) }
func (b restateBank) balance(account int) int64 { return b.call(account, "add", 0) }

func (b restateBank) call(account int, handler string, input int) int64 {
	body := must(post(fmt.Sprintf("%s/account/%d/%s", b, account, handler), fmt.Sprint(input)))
	return must(strconv.ParseInt(body, 10, 64))
}

func post(url, input string) (string, error) {
	response, err := cleartext.Post("http://"+url, "application/json", strings.NewReader(input))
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
