package e2e

import (
	"crypto/tls"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/test/kit"
)

// TestRotation replaces the certificates of all nodes on disk, and the password of a user, while
// one client keeps its connections and others come and go. No request may fail.
func TestRotation(t *testing.T) {
	parallelInGate(t)
	if kit.Apache() || runtime.GOOS == "windows" {
		t.Skip("of our command, by a signal")
	}
	data := t.TempDir()
	up := startUp(t, "--secure", "--brokers", "2", "--port", "0", "--data", data)
	kit.AwaitMatch(t, up.Out.String, `brokers 1 2 of 2 \| topics \d`)
	seed := kit.AwaitMatch(t, up.Out.String, `listens at (localhost:\d+)`)[1]
	dir := filepath.Join(data, "secure")

	// serial holds the serial number of the server certificate in the most recent TLS handshake.
	var serial atomic.Value
	config := &tls.Config{
		RootCAs:    kit.Trusting(t, filepath.Join(dir, "ca.pem")).RootCAs,
		ServerName: "localhost", VerifyConnection: func(s tls.ConnectionState) error {
			serial.Store(s.PeerCertificates[0].SerialNumber.String())
			return nil
		},
	}
	connect := func(password string) *kgo.Client {
		return kit.Client(t, seed, kgo.DialTLSConfig(config),
			kgo.SASL(scram.Auth{User: "admin", Pass: password}.AsSha512Mechanism()), kgo.DefaultProduceTopic("t"),
			kgo.ConsumeTopics("t"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
			kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.RecordRetries(0), kgo.RequestRetries(0),
			// Keep idle connections open. The long-lived client could not reconnect, because it has
			// the old password.
			kgo.ConnIdleTimeout(15*time.Minute))
	}
	var mu sync.RWMutex // held for reading while a client logs in
	password := kit.AdminPassword(t, dir)
	stays := connect(password)
	admin := kadm.NewClient(stays)
	if _, err := admin.CreateTopic(kit.Context(t), 2, 2, nil, "t"); err != nil {
		t.Fatal(err)
	}
	// Wait until the leaders of both partitions know the topic.
	kit.Eventually(t, func() error {
		ends, err := admin.ListEndOffsets(kit.Context(t), "t")
		return errors.Join(err, ends.Error())
	})
	var sent atomic.Int64
	produce := func(c *kgo.Client) {
		if err := c.ProduceSync(kit.Context(t), kgo.StringRecord("x")).FirstErr(); err != nil {
			t.Errorf("after %d records: %v", sent.Load(), err)
			return
		}
		sent.Add(1)
	}
	done := make(chan struct{})
	var work sync.WaitGroup
	repeat := func(f func()) {
		work.Go(func() {
			tick := time.NewTicker(writeInterval)
			defer tick.Stop()
			for !t.Failed() {
				select {
				case <-done:
					return
				case <-tick.C:
					f()
				}
			}
		})
	}
	repeat(func() { produce(stays) })
	repeat(func() {
		mu.RLock()
		defer mu.RUnlock()
		c := connect(password)
		defer c.Close()
		produce(c)
	})
	more := func() {
		t.Helper()
		want := sent.Load() + 50
		kit.Until(t, "50 more records are acknowledged", func() bool { return sent.Load() >= want || t.Failed() })
	}
	more()
	old := serial.Load()
	if r := kit.Tool(kit.Context(t), t, "", "secure", "--dir", dir, "--renew"); r.Code != 0 {
		t.Fatal(r.Stdout, r.Stderr)
	}
	kit.Until(t, "new connections are shown the new certificate", func() bool { return serial.Load() != old || t.Failed() })
	more()
	mu.Lock()
	password = fmt.Sprint("new-", password)
	results, err := admin.AlterUserSCRAMs(kit.Context(t), nil, []kadm.UpsertSCRAM{
		{User: "admin", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: password},
	})
	// Each broker learns the new password separately, so wait for both.
	for id := 1; id <= 2 && err == nil; id++ {
		kit.Eventually(t, func() error {
			c := connect(password)
			defer c.Close()
			_, err := c.Broker(id).Request(kit.Context(t), kmsg.NewPtrMetadataRequest())
			return err
		})
	}
	mu.Unlock()
	if err != nil || results.Error() != nil {
		t.Fatal(err, results.Error())
	}
	more()
	close(done)
	work.Wait()
	for read, ctx := int64(0), kit.Context(t); read < sent.Load(); {
		fetches := stays.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("%d of %d records were read: %v", read, sent.Load(), err)
		}
		read += int64(fetches.NumRecords())
	}
	t.Logf("%d records", sent.Load())
}
