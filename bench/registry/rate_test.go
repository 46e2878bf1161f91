package registry

import (
	"bufio"
	"fmt"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gregor/test/kit"
)

const (
	// These environment variables make the test binary run a minimal HTTP server, against which the
	// schema registry is compared. Like the registry, that server runs in its own process.
	bareAddrVariable = "GREGOR_BARE_ADDR"
	bareBodyVariable = "GREGOR_BARE_BODY"

	contentType = "application/vnd.schemaregistry.v1+json"
	connections = 16
	rounds      = 5
	roundTime   = 2 * time.Second
	goalRatio   = 0.5
)

func serveBare(addr string) {
	body := []byte(os.Getenv(bareBodyVariable))
	log.Fatal(http.ListenAndServe(addr, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", contentType)
		_, _ = w.Write(body)
	})))
}

func startBare(t *testing.T, body []byte) string {
	addr := fmt.Sprint("127.0.0.1:", kit.FreePort(t))
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), bareAddrVariable+"="+addr, bareBodyVariable+"="+string(body))
	kit.StartProcess(t, cmd)
	kit.Eventually(t, func() error {
		_, err := bodyOf(http.Get("http://" + addr))
		return err
	})
	return addr
}

// measureLookups compares the median rate of lookups of random schema ids on three servers: a bare
// HTTP handler, the leader of the schemas topic, and another broker.
func measureLookups(t *testing.T, leader, follower string) {
	body, err := bodyOf(http.Get("http://" + leader + "/schemas/ids/1"))
	if err != nil {
		t.Fatal(err)
	}
	bare := startBare(t, body)
	rates := map[string][]float64{}
	for range rounds {
		for _, addr := range []string{bare, leader, follower} {
			rates[addr] = append(rates[addr], rate(t, []string{addr}, func() string {
				return fmt.Sprintf("GET /schemas/ids/%d HTTP/1.1\r\nHost: localhost\r\n\r\n", rand.IntN(*schemas)+1)
			}))
		}
	}
	median := func(addr string) float64 { return slices.Sorted(slices.Values(rates[addr]))[rounds/2] }
	t.Logf("lookups a second: %.0f at a bare handler; %.2f of that at the topic's leader, and %.2f at another broker",
		median(bare), median(leader)/median(bare), median(follower)/median(bare))
	if min(median(leader), median(follower)) < goalRatio*median(bare) {
		t.Errorf("the goal is %.2f", goalRatio)
	}
}

func measureRegistrations(t *testing.T, addrs []string) {
	var last atomic.Int64
	last.Store(int64(*schemas))
	perSecond := rate(t, addrs, func() string {
		n := int(last.Add(1))
		body := fmt.Sprintf(`{"schema":%q}`, schemaText(n))
		return fmt.Sprintf(
			"POST /subjects/topic%06d-value/versions HTTP/1.1\r\nHost: localhost\r\nContent-Type: %s\r\nContent-Length: %d\r\n\r\n%s",
			n%1000, contentType, len(body), body)
	})
	t.Logf("new versions a second, at all brokers together: %.0f", perSecond)
}

// rate measures responses per second. It writes to the sockets directly, because net/http's client
// would use most of the CPU.
func rate(t *testing.T, addrs []string, request func() string) float64 {
	var answers atomic.Int64
	var clients sync.WaitGroup
	began := time.Now()
	for i := range connections {
		conn, err := net.Dial("tcp", addrs[i%len(addrs)])
		if err != nil {
			t.Fatal(err)
		}
		clients.Go(func() {
			defer conn.Close()
			reader := bufio.NewReader(conn)
			for time.Since(began) < roundTime {
				_, _ = strings.NewReader(request()).WriteTo(conn) // if this fails, so does the read below
				if _, err := bodyOf(http.ReadResponse(reader, nil)); err != nil {
					t.Error(err)
					return
				}
				answers.Add(1)
			}
		})
	}
	clients.Wait()
	return float64(answers.Load()) / time.Since(began).Seconds()
}
