package security

import (
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

func TestASessionEndsUnlessTheSameUserLogsInAgain(t *testing.T) {
	t.Parallel()
	b := withUsers("ann").with("listener.name.clients.connections.max.reauth.ms=1200").start(t)
	other := b.as("CLIENTS", "ann")
	same := b.as("CLIENTS", "ann")
	late := b.as("CLIENTS", "ann")
	kit.Until(t, "the last session has ended", func() bool {
		_, err := ask[*kmsg.MetadataResponse](late, &kmsg.MetadataRequest{Version: 8})
		return err != nil
	})
	staysOut(t, "another user on the same connection", logIn(other, password("node", "p")))
	getsIn(t, "the same user", logIn(same, password("ann", "p")))
	staysOut(t, "ann in the name of node", b.enter("CLIENTS", nil, plain.Auth{Zid: "node", User: "ann", Pass: "p"}.AsMechanism()))
}

func TestOnlyCertificatesOfTheAuthorityGetIn(t *testing.T) {
	t.Parallel()
	authority := issue(t, nil, "company")
	b := setup{listeners: []listener{{"CLIENTS", "SSL", mutualTLS(t, issue(t, authority, "kafka"), authority)}}}.start(t)
	getsIn(t, "a certificate of the authority", b.enter("CLIENTS", issue(t, authority, "app").client(), nil))
	staysOut(t, "one of another authority with the same name", b.enter("CLIENTS", issue(t, issue(t, nil, "company"), "app").client(), nil))
	staysOut(t, "no certificate", b.enter("CLIENTS", (*identity)(nil).client(), nil))
}
