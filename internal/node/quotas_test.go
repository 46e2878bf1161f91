package node

import (
	"sync/atomic"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

// throttled is a client hook that records the longest throttle time in any response.
type throttled struct{ atomic.Int64 }

func (t *throttled) OnBrokerThrottle(_ kgo.BrokerMetadata, d time.Duration, _ bool) {
	t.Store(max(t.Load(), int64(d)))
}

// A user's quota must apply as soon as it is set, to all clients of that user and to no others.
func TestUserQuotaThrottlesOnlyThatUser(t *testing.T) {
	t.Parallel()
	for name, props := range map[string][]string{
		"controller": nil, "ZooKeeper": {startZooKeeper(t).connect(), "broker.id=1", "offsets.topic.replication.factor=1"},
	} {
		t.Run(name, func(t *testing.T) {
			n := runSASL(t, append(props, "quota.window.num=2")...)
			admin := kit.Client(t, n.Addr("PLAINTEXT"))
			quota := func(remove bool) {
				alice := "alice"
				set, err := kadm.NewClient(admin).AlterClientQuotas(kit.Context(t), []kadm.AlterClientQuotaEntry{{
					Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &alice}},
					Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1000, Remove: remove}},
				}})
				if err != nil || set[0].Err != nil {
					t.Fatal(err, set)
				}
			}
			waits := func(user string) time.Duration {
				var told throttled
				c := kit.Client(t, n.Addr(""), kgo.SASL(plain.Auth{User: user, Pass: user + "-secret"}.AsMechanism()),
					kgo.WithHooks(&told), kgo.AllowAutoTopicCreation(), kgo.DefaultProduceTopic("t"),
					kgo.ProducerBatchCompression(kgo.NoCompression()))
				defer c.Close()
				if err := c.ProduceSync(kit.Context(t), kgo.SliceRecord(make([]byte, 1500))).FirstErr(); err != nil {
					t.Fatal(err)
				}
				return time.Duration(told.Load())
			}
			quota(false)
			if d := waits("alice"); d < 400*time.Millisecond || d > time.Second {
				t.Errorf("alice waits %v", d)
			}
			if d := waits("bob"); d != 0 {
				t.Errorf("bob waits %v", d)
			}
			quota(true)
			if d := waits("alice"); d != 0 {
				t.Errorf("without a quota alice waits %v", d)
			}
		})
	}
}
