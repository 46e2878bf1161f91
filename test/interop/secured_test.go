package interop

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/interop/oldadmin"
	"gregor/test/kit"
)

// securedFiles holds the files that `gregor secure` generates for two nodes. Node 1 is both broker
// and controller, and node 2 is only a broker.
type securedFiles struct {
	t   *testing.T
	dir string
}

func newSecuredFiles(t *testing.T) securedFiles {
	f := securedFiles{t, filepath.Join(t.TempDir(), "secure")}
	kit.MustTool(t, "secure", "--dir", f.dir, "--data", t.TempDir(), "--port", fmt.Sprint(kit.FreePorts(t, 6)))
	kit.MustTool(t, "secure", "--dir", f.dir, "--add-node", "localhost")
	return f
}

// format formats a node with our tool or with Apache Kafka's.
func (f securedFiles) format(id int, apache bool, more ...string) {
	args := append([]string{
		"format", "-c", filepath.Join(f.dir, fmt.Sprintf("node-%d.properties", id)), "@" + filepath.Join(f.dir, "format.args"),
	}, more...)
	if !apache {
		kit.MustTool(f.t, "storage", args...)
		return
	}
	cmd, err := kafka(f.t).Tool(f.t.Context(), "storage", args...)
	if err != nil {
		f.t.Fatal(err)
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		f.t.Fatalf("%v\n%s", err, out)
	}
}

func (f securedFiles) start(id int, apache bool) *kit.Server {
	lines := kit.SecureSettings(f.t, f.dir, id)
	m := regexp.MustCompile(`(?s)CLIENTS://localhost:(\d+).*log.dirs=(\S+)`).FindStringSubmatch(strings.Join(lines, "\n"))
	port, _ := strconv.Atoi(m[1])
	return kit.Start(f.t, kit.Options{
		Apache: apache, Ours: !apache, Port: port, Dir: m[2], TLS: kit.Trusting(f.t, filepath.Join(f.dir, "ca.pem")),
		Extra: append(lines, "broker.session.timeout.ms=3000", "broker.heartbeat.interval.ms=500", "replica.lag.time.max.ms=3000",
			// With a trash, our broker would not let Apache Kafka's controller delete a topic.
			"deleted.topic.retention.ms=0", "delegation.token.secret.key=secret"),
	})
}

func (f securedFiles) asAdmin(s *kit.Server, tool, args string) string {
	return kit.MustTool(f.t, tool, append(strings.Fields(args), "--bootstrap-server", s.Addr,
		"--command-config", filepath.Join(f.dir, "clients", "admin.properties"))...)
}

// TestSecuredMixedCluster runs one gregor node and one Apache Kafka node, both configured by
// `gregor secure`. When the broker forwards a request, the controller must authorize it for the
// original client's principal. gregor's broker also serves the versions that Kafka has removed.
func TestSecuredMixedCluster(t *testing.T) {
	t.Parallel()
	for name, theirs := range map[string]bool{"our controller": false, "Apache Kafka's controller": true} {
		t.Run(name, func(t *testing.T) {
			if !theirs {
				// In a normal run, TestKerberosBetweenNodes already covers gregor's controller.
				kit.SoakOnly(t)
			}
			t.Parallel()
			f := newSecuredFiles(t)
			f.format(1, false, "--add-scram", "SCRAM-SHA-512=[name=ann,password=secret]")
			f.format(2, false)
			controller, broker := f.start(1, theirs), f.start(2, !theirs)
			f.asAdmin(broker, "acls", "--add --allow-principal User:ann --operation All --topic mixed --topic allowed")
			ann := kit.Secured(t, f.dir, "ann", "secret")
			forwarder := kit.Client(t, broker.Addr, ann...).SeedBrokers()[0]
			for topic, want := range map[string]error{"allowed": nil, "denied": kerr.TopicAuthorizationFailed} {
				req := &kmsg.CreateTopicsRequest{
					TimeoutMillis: 10_000, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: 1, ReplicationFactor: 1}},
				}
				kit.Eventually(t, func() error {
					if resp, err := req.RequestWith(kit.Context(t), forwarder); err != nil ||
						kerr.ErrorForCode(resp.Topics[0].ErrorCode) != want {
						return fmt.Errorf("create topic %s: %+v, %v", topic, resp, err)
					}
					return nil
				})
			}
			if theirs {
				old := oldadmin.Client{T: t, Addr: broker.Addr, Login: kit.Secured(t, f.dir, "admin", kit.AdminPassword(t, f.dir))}
				old.CheckTopics()
				old.CheckACLs()
				old.CheckTokens("admin")
			}
			mixed(t, controller.Addr, broker.Kill, func() { broker.Restart(t) }, ann...)
			// Apache Kafka logs this with a stack trace, which would alarm an operator.
			failure := regexp.MustCompile(`ControllerApis.*Unexpected error handling request.*apiKey=FETCH.*`)
			if line := failure.FindString(controller.Log()); line != "" {
				t.Errorf("a request of the broker has failed in the controller: %s", line)
			}
		})
	}
}

// throttled is a client hook that records whether a broker has throttled the client.
type throttled struct{ atomic.Bool }

func (h *throttled) OnBrokerThrottle(kgo.BrokerMetadata, time.Duration, bool) { h.Store(true) }

// TestSecuredDirectoryIsTakenOver starts our broker on a directory in which Apache Kafka has stored
// users, ACLs and a quota.
func TestSecuredDirectoryIsTakenOver(t *testing.T) {
	t.Parallel()
	f := newSecuredFiles(t)
	f.format(1, true)
	s := f.start(1, true)
	for _, topic := range []string{"app-open", "app-denied", "elsewhere", "other"} {
		f.asAdmin(s, "topics", "--create --topic "+topic)
	}
	f.asAdmin(s, "configs", "--alter --entity-type users --entity-name ann --add-config SCRAM-SHA-512=[password=secret]")
	f.asAdmin(s, "configs", "--alter --entity-type users --entity-name ann --add-config producer_byte_rate=1000")
	f.asAdmin(s, "acls",
		"--add --allow-principal User:ann --allow-host 127.0.0.0/8 --allow-host ::1/128 --operation Write --topic app- --resource-pattern-type prefixed")
	f.asAdmin(s, "acls", "--add --deny-principal User:ann --operation Write --topic app-denied")
	f.asAdmin(s, "acls", "--add --allow-principal User:ann --allow-host 192.0.2.0/24 --operation Write --topic elsewhere")
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	s = f.start(1, false)
	if err := kit.Client(t, s.Addr, kit.Secured(t, f.dir, "ann", "wrong")...).Ping(kit.Context(t)); !errors.Is(err,
		kerr.SaslAuthenticationFailed) {
		t.Errorf("a wrong password: %v", err)
	}
	var waited throttled
	ann := kit.Client(t, s.Addr,
		append(kit.Secured(t, f.dir, "ann", "secret"), kgo.WithHooks(&waited), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	for _, topic := range []string{"app-denied", "elsewhere", "other"} {
		if err := ann.ProduceSync(kit.Context(t), &kgo.Record{Topic: topic}).FirstErr(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
			t.Errorf("produce to %s: %v", topic, err)
		}
	}
	kit.Produce(t, ann, &kgo.Record{Topic: "app-open", Value: make([]byte, 20_000)})
	if !waited.Load() {
		t.Error("the quota is not enforced")
	}
}
