package zk

import (
	"errors"
	"maps"
	"testing"

	"gregor/internal/controller/journal/zk/zkdata"

	gozk "github.com/go-zookeeper/zk"
)

// A stranger plants SCRAM credentials in a user's znode while it is world-writable. gregor's tool
// then restores the ACLs, but no controller is running to remove the credentials. Later, Apache
// Kafka's kafka-configs changes that user. This must not activate the planted credentials.
func TestApachesToolTakesOverNoPlantedCredential(t *testing.T) {
	t.Parallel()
	second := credential("second")
	for changed, want := range map[string]map[string]string{
		sha256Name: {sha256Name: second},
		sha512Name: {sha256Name: credential("first"), sha512Name: second},
	} {
		t.Run(changed, func(t *testing.T) {
			r := newProtectedRoot(t)
			r.changes().inLog(1, "first")
			r.mirror.Close()
			r.setACL(usersPath, openACL)
			r.setACL(annsPath, openACL)
			r.changes().writeUnannounced(map[string]string{sha256Name: credential("planted"), sha512Name: credential("planted")})
			r.protectByTool()

			_, values, err := r.owner.readConfig(t.Context(), annsPath)
			r.succeeds(err)
			values[changed] = second
			r.succeeds(r.owner.multi(t.Context(), ops{r.owner.set(annsPath, zkdata.ConfigJSON(values), anyVersion)}))
			r.succeeds(r.owner.ensure(t.Context(), changePrefix+"0", []byte(`{"version":2,"entity_path":"users/ann"}`)))
			r.changes().applyAll()
			r.settle()
			_, copied, err := r.owner.readConfig(t.Context(), annsPath)
			r.succeeds(err)
			if got := settingsOf(r.image, annsPath); !maps.Equal(got, want) || !maps.Equal(copied, want) {
				t.Errorf("the user has %v, and its copy %v, want %v", got, copied, want)
			}
		})
	}
}

func TestWithheldSettingsAreNotChecked(t *testing.T) {
	r := newProtectedRoot(t)
	r.mirror.Close()
	r.succeeds(r.owner.ensure(t.Context(), brokerConfigsPath+"/2", zkdata.ConfigJSON(map[string]string{"old": "planted"})))
	r.setACL(brokerConfigsPath, openACL)
	change := configChange{Entity: "brokers/2", Set: map[string]string{"new": "1"}}
	_, _, err := r.owner.announce(t.Context(), change, func(before, after map[string]string) error {
		if before["old"] != withheld || !maps.Equal(after, change.Set) {
			t.Errorf("the check sees %v, and then %v", before, after)
		}
		return nil
	})
	r.succeeds(err)
}

// TestClosingKeepsTheNamesOfCredentials repairs config znodes that were writable for everybody. A
// user's znode must then either list its credential with a placeholder value, or be marked as
// untrusted. If the credential were simply missing, the next change by Apache Kafka's kafka-configs
// would delete it from the cluster.
func TestClosingKeepsTheNamesOfCredentials(t *testing.T) {
	t.Parallel()
	for p, missing := range map[string]int32{configsPath: gozk.PermRead, usersPath: gozk.PermAdmin} {
		t.Run(p, func(t *testing.T) {
			r := newProtectedRoot(t)
			r.changes().inLog(1, "first")
			r.mirror.Close()
			r.setACL(p, gozk.WorldACL(gozk.PermAll&^missing))
			_, err := r.owner.ownConfigs(t.Context())
			r.succeeds(err)
			if values, err := r.tool.Config(t.Context(), "users/ann"); values[sha256Name] != withheld && !errors.Is(err, ErrDistrusted) {
				t.Fatalf("the copy has %v (%v)", values, err)
			}
			r.awaitOwners(p, kafkaOwns)
		})
	}
}

func TestWithheldSettingIsNotApplied(t *testing.T) {
	t.Parallel()
	set, deleted := fingerprintsOf(map[string]string{"kept": "1"}).changeTo(map[string]string{"planted": withheld, "kept": withheld})
	if len(set)+len(deleted) > 0 {
		t.Errorf("the change sets %v, and deletes %v", set, deleted)
	}
}

func TestTwoOwnersWithholdAValueOnce(t *testing.T) {
	r := newProtectedRoot(t)
	r.changes().inLog(1, "first")
	r.mirror.Close()
	f := r.orders.f
	r.before(withheld, func() { r.succeeds(r.owner.withholdValues(t.Context(), f.check())) })
	r.succeeds(f.s.withholdValues(t.Context(), f.check()))
	n, err := r.owner.get(t.Context(), annsPath)
	r.succeeds(err)
	if n.stat.Version != 1 {
		t.Errorf("the znode was written %d times", n.stat.Version)
	}
}
