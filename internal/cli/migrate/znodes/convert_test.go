package znodes

import (
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/metadata"
	"gregor/test/kit"
)

const (
	orders      = "/brokers/topics/orders"
	ordersState = orders + "/partitions/0/state"
	ordersID    = `"topic_id":"Y5uYgcLdT2yyoAd4Ao8bvQ"`
)

// recorded returns the znodes of an Apache Kafka 3.9.2 cluster. They were recorded by
// TestMigrateFromZooKeeper in test/interop.
func recorded(t testing.TB) zk.Znodes {
	text, err := os.ReadFile("testdata/kafka-3.9.2.txt")
	kit.Must(t, err)
	znodes := zk.Znodes{}
	for line := range strings.Lines(string(text)) {
		fields := append(strings.SplitN(strings.TrimSpace(line), " ", 3), "")
		version, err := strconv.Atoi(fields[1])
		kit.Must(t, err)
		znodes[fields[0]] = zk.Znode{Data: []byte(fields[2]), Version: int32(version)}
	}
	return znodes
}

func settings(t testing.TB) *config.Values {
	v, _, err := config.ParseBroker(map[string]string{"zookeeper.connect": "localhost:2181", "delegation.token.secret.key": "tokens"})
	kit.Must(t, err)
	return v
}

// show formats a conversion's problems, notes and metadata records, one per line.
func show(c *conversion) (text string) {
	for _, p := range c.problems {
		text += "PROBLEM " + p + "\n"
	}
	for _, n := range c.notes {
		text += "note " + n + "\n"
	}
	for r := range c.image.Records() {
		text += r.JSON() + "\n"
	}
	return text
}

func TestZnodesWrittenByKafkaAreConverted(t *testing.T) {
	c := convert(recorded(t), settings(t), nil)
	got := c.summary() + "\n" + show(c)
	for _, want := range []string{
		"3 brokers, 5 topics, 13 partitions, 13 settings, 6 quotas, 2 SCRAM credentials, 5 ACLs, 1 delegation token\n{",
		`"name":"orders","topicId":"Y5uYgcLdT2yyoAd4Ao8bvQ"`,
		`"resourceType":2,"resourceName":"orders","name":"cleanup.policy","value":"compact,delete"`,
		`"resourceType":4,"resourceName":"","name":"log.retention.ms","value":"123456789"`,
		`"resourceType":4,"resourceName":"1","name":"log.cleaner.backoff.ms"`,
		`"entityName":"app/1"},{"entityType":"user","entityName":"CN=bob,O=a b+c"}],"key":"request_percentage","value":12.5`,
		`{"entityType":"ip","entityName":null}],"key":"connection_creation_rate"`,
		`"name":"ann*@example.com","mechanism":1,"salt":"gR+Rl1ATQk5BQkRGicN5fsjjKF2i1irs","storedKey":"L9gp`,
		`"resourceType":5,"resourceName":"tx-","patternType":4,"principal":"User:ann*@example.com","host":"*","operation":4,"permissionType":3`,
		`"resourceType":2,"resourceName":"*","patternType":3,"principal":"User:CN=bob,O=a b+c","host":"192.0.2.1","operation":3,"permissionType":2`,
		`"renewers":["User:ops"],"issueTimestamp":1798171863727,"maxTimestamp":1798776663727,"expirationTimestamp":1798258263727`,
		`"nextProducerId":3000`,
	} {
		if !strings.Contains(got, want) {
			t.Fatalf("%s is missing in\n%s", want, got)
		}
	}
}

func TestUnusualZnodesAreConvertedOrReported(t *testing.T) {
	const problem, fine = true, false
	for _, x := range []struct {
		path, data string
		problem    bool
		want       string
	}{
		{orders, `{"version":1,"partitions":{"0":[1,0,2]}}`, problem, "has no id"},
		{orders, `{"version":2,"partitions":{"0":[1,0,2]},"adding_replicas":{},"removing_replicas":{}}`, problem, "has no id"},
		{orders, `{"version":4}`, problem, "newer"},
		{orders, ``, problem, "cannot be read"},
		{orders, `{"topic_id":"x"}`, problem, "is invalid"},
		{orders, `{` + ordersID + `}`, problem, "no partitions"},
		{orders, `{` + ordersID + `,"partitions":{"1":[1]}}`, problem, "invalid replicas"},
		{orders, `{` + ordersID + `,"partitions":{"0":[1,1]}}`, problem, "invalid replicas"},
		{orders, `{` + ordersID + `,"partitions":{"0":[1,0,2]},"adding_replicas":{"0":[2]}}`, problem, "being reassigned"},
		{orders, `{` + ordersID + `,"partitions":{"0":[1,0,2],"1":[2,7]}}`, fine, `"replicas":[2,7],"isr":[2,7]`},
		{orders, `{` + ordersID + `,"partitions":{"0":[1,0,2,7]}}`, fine, "broker 7 has replicas and does not run"},
		{orders + "2", `{` + ordersID + `,"partitions":{"0":[1]}}`, problem, "already exists"},
		{ordersState, `{"leader":1,"leader_epoch":0,"isr":[]}`, problem, "does not fit"},
		{ordersState, `{"leader":1,"leader_epoch":0,"isr":[9]}`, problem, "does not fit"},
		{ordersState, `{"leader":1,"isr":[1]}`, problem, "leader_epoch"},
		{ordersState, `{"leader":1,"leader_epoch":3,"isr":[1],"leader_recovery_state":1}`, fine, `"leaderRecoveryState":1`},
		{"/migration", `{}`, problem, "KRaft"},
		{"/admin/delete_topics/orders", ``, problem, "being deleted"},
		{"/admin/reassign_partitions", `{}`, problem, "still working"},
		{"/consumers/old", ``, fine, "old consumers"},
		{"/config/topics/orders", `{"config":{"remote.storage.enable":"true"}}`, problem, "tiered storage"},
		{"/config/topics/orders", `{"config":{"segment.bytes":"100"}}`, problem, "segment.bytes"},
		{"/config/topics/orders", `{"config":{"message.format.version":"2.8"}}`, fine, "differs from Apache Kafka 3"},
		{"/config/topics/orders", `{"config":{"vendor.x":"1"}}`, fine, "is kept, without effect"},
		{"/config/topics/gone", `{"config":{"retention.ms":"1"}}`, fine, "not carried over"},
		{"/config/other/x", `text`, fine, "not carried over"},
		{"/config/brokers/1", `{"config":{"listener.name.a.ssl.key.password":"keyLength:128,encryptedPassword:AAAA"}}`,
			problem, "is encrypted"},
		{"/config/brokers/1", `{"config":{"advertised.listeners":"A://a:1"}}`, problem, "properties file"},
		{"/config/brokers/1", `{"config":{"num.io.threads":"x"}}`, problem, "num.io.threads"},
		{"/config/users/a", `{"config":{"producer_byte_rate":"0"}}`, problem, "above 0"},
		{"/config/users/a", `{"config":{"colour":"red"}}`, fine, "colour is no quota"},
		{"/config/users/%3Cdefault%3E", `{"config":{"producer_byte_rate":"1.0E7"}}`, fine, `"entityName":"<default>"`},
		{"/config/users/%zz", `{"config":{"producer_byte_rate":"1"}}`, problem, "URL-encoded"},
		{"/config/users/a", `{"config":{"SCRAM-SHA-256":"salt=AAAA,iterations=4096"}}`, problem, "credential"},
		{"/kafka-acl/Topic/a", `{"acls":[{"principal":"User:a","permissionType":"Deny","host":"*","operation":"Fly"}]}`,
			problem, "is invalid"},
		{"/kafka-acl/Topic/a", `{"acls":[{"principal":"User:a","permissionType":"Allow","host":"192.0.2.0/24","operation":"All"}]}`,
			problem, "range"},
		{"/kafka-acl/Topic/a", `{"acls":[{"principal":"User:CN=a\,b"}]}`, problem, "before 1.1"},
		{"/kafka-acl/User/User:b", `{"acls":[{"principal":"User:a","permissionType":"Allow","host":"*","operation":"CreateTokens"}]}`,
			fine, `"resourceType":7`},
		{"/delegation_token/tokens/old", `{"version":2,"owner":"User%3Aa","renewers":[]}`, fine, `"owner":"User:a","requester":"User:a"`},
		{"/latest_producer_id_block", `{"version":1}`, problem, "no producer id"},
	} {
		znodes := recorded(t)
		znodes[x.path] = zk.Znode{Data: []byte(x.data)}
		if c := convert(znodes, settings(t), nil); len(c.problems) > 0 != x.problem || !strings.Contains(show(c), x.want) {
			t.Errorf("%s %s: want %q, got problems %q and notes %q", x.path, x.data, x.want, c.problems, c.notes)
		}
	}
}

func TestOnlyCompleteReplicasLead(t *testing.T) {
	for _, x := range []struct {
		state string
		clean []int32
		want  string
	}{
		{`"leader":0,"isr":[1,0,2]`, []int32{0, 1, 2}, "0 [1 0 2]"},
		{`"leader":0,"isr":[1,0,2]`, []int32{1, 2}, "1 [1 2]"},
		{`"leader":0,"isr":[1,0]`, []int32{2}, "0 [1 0]"},
		{`"leader":-1,"isr":[2]`, []int32{0, 1, 2}, "2 [2]"},
	} {
		znodes, standbys := recorded(t), map[int32]zk.Standby{}
		znodes[ordersState] = zk.Znode{Data: []byte(`{"leader_epoch":4,` + x.state + `}`), Version: 9}
		for id := range int32(3) {
			standbys[id] = zk.Standby{ID: id, Clean: slices.Contains(x.clean, id)}
		}
		p := convert(znodes, settings(t), standbys).image.Partition("orders", 0)
		if got := fmt.Sprint(p.Leader, p.ISR); got != x.want || p.LeaderEpoch != 5 || p.PartitionEpoch != 10 {
			t.Errorf("%s, clean %v: got %+v, want %s", x.state, x.clean, p, x.want)
		}
	}
}

// FuzzConvert converts znodes with arbitrary data to metadata records. If the conversion reports no
// problem, a broker must be able to load the records.
func FuzzConvert(f *testing.F) {
	base, v := recorded(f), settings(f)
	for p, n := range base {
		f.Add(p, n.Data)
	}
	f.Fuzz(func(t *testing.T, p string, data []byte) {
		znodes := maps.Clone(base)
		znodes[path.Clean(p)] = zk.Znode{Data: data}
		c := convert(znodes, v, nil)
		if len(c.problems) > 0 {
			return
		}
		loaded := metadata.NewDelta(metadata.NewImage(""))
		for r := range c.image.Records() {
			r, err := metadata.Parse(r.Append(nil))
			kit.Must(t, err)
			kit.Must(t, loaded.Apply(r.Record))
			if p, ok := r.Record.(*metadata.PartitionRecord); ok && !slices.Contains(p.ISR, p.Leader) {
				t.Fatalf("the leader is not in the ISR: %s", r)
			}
		}
	})
}
