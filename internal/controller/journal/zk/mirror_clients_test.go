package zk

import (
	"testing"

	"gregor/internal/metadata"
)

// The znodes for quotas and SCRAM credentials must have the same paths and format as in Apache
// Kafka 3.9.
func TestQuotaZnodesMatchKafka(t *testing.T) {
	w := newWorld(t)
	a := w.join(1)
	w.leader(a)
	c := a.mirrored()
	name := func(s string) *string { return &s }
	quota := func(key string, value float64, entity ...metadata.QuotaEntity) *metadata.ClientQuotaRecord {
		return &metadata.ClientQuotaRecord{Entity: entity, Key: key, Value: value}
	}
	user, client, ip := metadata.QuotaEntity{EntityType: "user", EntityName: name("ann b*~+")},
		metadata.QuotaEntity{EntityType: "client-id"}, metadata.QuotaEntity{EntityType: "ip", EntityName: name("10.0.0.1")}
	both := quota("consumer_byte_rate", 2e7, user, client)
	c.apply(both, quota("request_percentage", 200, client), quota("connection_creation_rate", 7, ip),
		&metadata.UserScramCredentialRecord{
			Name: "eve", Mechanism: 1, Salt: []byte("s"), StoredKey: []byte("k"), ServerKey: []byte("v"), Iterations: 4096,
		})
	c.settle()
	check := func(p, want string) {
		t.Helper()
		w.sync()
		if data, _, err := w.plain.Get(w.path(p)); err != nil || string(data) != want {
			t.Errorf("znode %s is %q, %v, want %q", p, data, err, want)
		}
	}
	const ann = "/config/users/ann%20b%2A%7E%2B"
	check(ann, "")
	check(ann+"/clients/<default>", `{"version":1,"config":{"consumer_byte_rate":"20000000"}}`)
	check("/config/clients/<default>", `{"version":1,"config":{"request_percentage":"200.0"}}`)
	check("/config/ips/10.0.0.1", `{"version":1,"config":{"connection_creation_rate":"7"}}`)
	check("/config/users/eve", `{"version":1,"config":{"SCRAM-SHA-256":"salt=cw==,stored_key=aw==,server_key=dg==,iterations=4096"}}`)
	c.fromEmpty()

	gone := *both
	gone.Remove = true
	c.apply(&gone, quota("producer_byte_rate", 5, user))
	c.settle()
	check(ann, `{"version":1,"config":{"producer_byte_rate":"5"}}`)
	if found, _, err := w.plain.Exists(w.path(ann + "/clients")); found || err != nil {
		t.Errorf("%s/clients is still there, %v", ann, err)
	}
	c.fromEmpty()

	// Somebody changes the znodes, and another controller takes over.
	before := w.dump()
	deleteTree(w.plain, w.path("/config/clients/<default>"))
	_, _ = w.plain.Create(w.path("/config/users/nobody"), nil, 0, openACL)
	_, _ = w.plain.Create(w.path("/config/users/nobody/clients"), nil, 0, openACL)
	again := &cluster{member: a, mirror: NewMirror(a.engine, ConfigStore{}), image: c.image}
	defer again.mirror.Close()
	d, err := c.image.DeltaFromEmpty()
	if err != nil {
		t.Fatal(err)
	}
	again.mirror.Publish(d, c.image)
	again.settle()
	if after := w.dump(); after != before {
		t.Errorf("got\n%s\nwant\n%s", after, before)
	}
}
