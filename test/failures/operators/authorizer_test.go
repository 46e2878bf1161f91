package operators

import (
	"fmt"
	"testing"
	"time"

	"gregor/internal/network/peer"
	"gregor/test/kit"
)

const standardAuthorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"

// secureControllerListener enables the authorizer, and mutual TLS on the controller listener. Node
// N gets a certificate for CN=nodeN.
func (n *node) secureControllerListener(authority *kit.Authority) {
	n.set(standardAuthorizer, "listener.security.protocol.map=CONTROLLER:SSL,PLAINTEXT:PLAINTEXT", "ssl.client.auth=required",
		"ssl.keystore.type=PEM", "ssl.keystore.location="+authority.Issue(fmt.Sprint("node", n.id), time.Now().Add(time.Hour)),
		"ssl.truststore.type=PEM", "ssl.truststore.location="+authority.File)
}

// A voter with an empty disk refuses to create a cluster if a node of an existing cluster contacts
// it. A client that poses as such a node must have this effect only if it is a super user.
func TestOnlySuperUsersCanStopAFirstStart(t *testing.T) {
	t.Parallel()
	for superUser, want := range map[string]string{"admin": ` started `, "ANONYMOUS": `node 9 has been part of a cluster`} {
		t.Run(superUser, func(t *testing.T) {
			t.Parallel()
			nodes := newNodes(t, 2)
			for _, n := range nodes {
				n.configure(controller, voters(nodes...), standardAuthorizer, "super.users=User:"+superUser)
			}
			launch(nodes[0])
			kit.Eventually(t, func() error {
				conn, err := peer.Dial(kit.Context(t), peer.Options{Addr: nodes[0].controllerAddr})
				if err != nil {
					return err
				}
				defer conn.Close()
				_, err = conn.Do(kit.Context(t), &peer.HelloRequest{From: peer.Identity{NodeID: 9, ClusterID: otherID, HasPast: true}})
				return err
			})
			launch(nodes[1])
			nodes[0].await(want)
		})
	}
}
