package apply

import (
	"encoding/json"
	"strings"
	"testing"

	"gregor/internal/admin/balance/connect"
	"gregor/internal/admin/spec"
	"gregor/test/kit"
)

func TestMain(m *testing.M) { kit.Main(m) }

const authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"

func TestAddCreatesWhatIsMissingAndOverwritesNothing(t *testing.T) {
	t.Parallel()
	// The first ACL on the cluster locks the caller out.
	s := kit.Start(t, kit.Options{Extra: []string{authorizer, "allow.everyone.if.no.acl.found=true"}})
	kit.CreateTopic(t, s.Addr, "orders", 2, "segment.ms", "1000000", "leader.replication.throttled.replicas", "*")
	ctx, client := kit.Context(t), connect.Through(kit.Client(t, s.Addr))
	on := func(resource, name, principal, operation string) spec.ACL {
		return spec.ACL{
			Principal: principal, Host: "*", Operation: operation, Permission: "ALLOW", Resource: resource, Pattern: "LITERAL", Name: name,
		}
	}
	saved := &spec.Cluster{
		Settings: map[string]string{"log.retention.ms": "1000", "min.insync.replicas": "2", "message.max.bytes": "2000000", "no.such": "1"},
		Groups:   []spec.Group{{Name: "g", Settings: map[string]string{"share.auto.offset.reset": "earliest", "no.such": "1"}}},
		Quotas:   []spec.Quota{{Entity: map[string]*string{"user": nil}, Limits: map[string]float64{"producer_byte_rate": 1e6}}},
		ACLs: []spec.ACL{
			on("CLUSTER", "kafka-cluster", "User:ANONYMOUS", "DESCRIBE"),
			on("CLUSTER", "kafka-cluster", "User:ANONYMOUS", "DESCRIBE_CONFIGS"),
			on("TRANSACTIONAL_ID", "tx", "User:a", "TWO_PHASE_COMMIT"),
		},
	}
	for _, execute := range []bool{false, true} {
		added, conflicts, err := spec.Add(ctx, client, saved, execute)
		kit.Must(t, err)
		if want := (spec.Counts{Settings: 1, Groups: 1, ACLs: 3, Quotas: 1}); added != want {
			t.Errorf("with execute=%v, Add counts %+v, want %+v", execute, added, want)
		}
		text := strings.Join(conflicts, "\n")
		for _, want := range []string{"1000 instead of 604800000 for topic orders", "has 1 instead of 2", "setting no.such", "g: no.such"} {
			if len(conflicts) != 4 || !strings.Contains(text, want) {
				t.Errorf("want four conflicts, one with %q, got:\n%s", want, text)
			}
		}
	}
	kit.Until(t, "the broker has the ACLs", func() bool { return len(kit.MustGet(spec.Read(ctx, client, spec.ReadOptions{})).ACLs) == 3 })
	r := kit.MustGet(spec.Read(ctx, client, spec.ReadOptions{Effective: true}))
	r.ACLs = nil
	want := `{"settings":{"message.max.bytes":"2000000","min.insync.replicas":"1"},` +
		`"topics":[{"name":"orders","partitions":2,"replicas":1,"settings":{"segment.ms":"1000000"}}],` +
		`"groups":[{"name":"g","settings":{"share.auto.offset.reset":"earliest"}}],` +
		`"quotas":[{"entity":{"user":null},"limits":{"producer_byte_rate":1000000}}]}`
	if got := string(kit.MustGet(json.Marshal(r.Cluster))); got != want || r.Missing != nil {
		t.Errorf("the cluster has\n%s\nwant\n%s\nand lacks %v", got, want, r.Missing)
	}
	if inherited := r.Inherited["orders"]; inherited["max.message.bytes"] != "2000000" || inherited["segment.ms"] != "" {
		t.Errorf("the topic inherits %v, want the new max.message.bytes and no segment.ms", inherited)
	}
}
