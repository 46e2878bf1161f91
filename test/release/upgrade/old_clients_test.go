package upgrade

import (
	"fmt"
	"slices"
	"testing"

	"gregor/test/interop/oldadmin"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

// TestOldAdminRequestsReachAReleasedController checks that an upgraded broker serves the request
// versions which its controller, still on an earlier release, would refuse.
func TestOldAdminRequestsReachAReleasedController(t *testing.T) {
	fromReleases(t, func(t *testing.T, old release) {
		admin := oldadmin.Client{T: t}
		port := kit.FreePort(t)
		common := []string{"controller.listener.names=CONTROLLER", fmt.Sprint("controller.quorum.voters=9@localhost:", port)}
		if old.hasLogins {
			common = append(common, withLogins...)
			admin.Login = []kgo.Opt{kgo.SASL(plain.Auth{User: "ann", Pass: "secret"}.AsMechanism())}
		}
		kit.Start(t, kit.Options{Ours: true, Binary: old.binary, Port: port, Extra: append(slices.Clone(common),
			"node.id=9", "process.roles=controller", fmt.Sprint("listeners=CONTROLLER://localhost:", port))})
		admin.Addr = kit.Start(t, kit.Options{Ours: true, Extra: append(common, "process.roles=broker")}).Addr
		if old.hasLogins {
			admin.CheckACLs()
			admin.CheckTokens("ann")
		} else {
			refusal := func(version int16) int16 {
				return oldadmin.Ask[*kmsg.CreateACLsResponse](admin, oldadmin.NewACL(version)).Results[0].ErrorCode
			}
			if got, want := refusal(0), refusal(3); got != want || got == 0 {
				t.Errorf("a controller without ACLs answers version 0 with code %d, and version 3 with %d; want one refusal", got, want)
			}
		}
		admin.CheckTopics()
	})
}

const loginModule = `org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="secret" ` +
	`user_node="secret" user_ann="secret";`

var withLogins = []string{
	"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT", "inter.broker.listener.name=PLAINTEXT",
	"sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.controller.protocol=PLAIN", "sasl.mechanism.inter.broker.protocol=PLAIN",
	"listener.name.plaintext.plain.sasl.jaas.config=" + loginModule, "listener.name.controller.plain.sasl.jaas.config=" + loginModule,
	"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:node;User:ann",
	"delegation.token.secret.key=secret",
}
