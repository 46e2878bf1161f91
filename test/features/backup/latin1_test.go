package backup

import (
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/test/kit"
)

func TestAGroupWithANameInLatin1KeepsItsOffsetsAndItsDenial(t *testing.T) {
	t.Parallel()
	const latin1, text = "z\xe4hler", "z\uFFFDhler"
	source, _ := withAlice(t)
	source.commit(latin1, "orders", 1)
	source.grant("--group * --operation Read")
	denial := kadm.NewACLs().Deny("User:alice").DenyHosts("*").Groups(latin1).
		Operations(kadm.OpAll).ResourcePatternType(kadm.ACLPatternLiteral)
	kit.Must(t, kit.MustGet(source.Admin().CreateACLs(kit.Context(t), denial))[0].Err)
	s, key := newStore(t), newKey(t)
	source.backUp(s, key)
	target, secured := startSecured(t)
	target.restore(s, key)

	if got := kit.MustGet(target.Admin().ListGroups(kit.Context(t))).Groups(); !slices.Equal(got, []string{text}) {
		t.Errorf("got the groups %q, want only %q", got, text)
	}
	alice := kadm.NewClient(kit.Client(t, secured.Addr, kgo.SASL(scram.Auth{User: "alice", Pass: "alices-secret"}.AsSha256Mechanism())))
	kit.MustGet(alice.FetchOffsets(kit.Context(t), "other"))
	for _, id := range []string{latin1, text} {
		if got := target.position(id, "orders"); got != 1 {
			t.Errorf("%q has the offset %d, want 1", id, got)
		}
		if _, err := alice.FetchOffsets(kit.Context(t), id); !errors.Is(err, kerr.GroupAuthorizationFailed) {
			t.Errorf("alice asked for the offsets of %q and got %v, want a denial", id, err)
		}
	}
}
