package faults

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// TestFaultsWhenSecured injects faults into a cluster that uses TLS, SASL, ACLs and quotas.
func TestFaultsWhenSecured(t *testing.T) {
	playRounds(t, plan{
		faults: faults, rounds: *secureRounds, soakRounds: len(faults),
		gate: []string{"kill the controller", "pause a leader", "cut off the controller", "rolling restart"},
	}, startSecureCluster, func(t testing.TB, c *cluster) workload { return startLoad(t, c) })
}

// startSecureCluster starts a cluster from the configuration that `gregor secure` generates. In
// addition, the nodes authenticate to each other with SCRAM, and their SASL sessions expire every
// two seconds. The workload runs as a user with ACLs and quotas.
func startSecureCluster(t testing.TB) *cluster {
	t.Helper()
	c := &cluster{t: t, net: newNetwork(t, brokers)}
	dir := filepath.Join(t.TempDir(), "secure")
	kit.MustTool(t, "secure", "--dir", dir, "--hosts", fmt.Sprintf("%s,%s,%s", address(1), address(2), address(3)))
	const nodeLogin = `.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="node" password="node-secret";`
	c.configure(brokers, func(id int) []string {
		return append(kit.SecureSettings(t, dir, id),
			"listener.security.protocol.map=CLIENTS:SASL_SSL,BROKERS:SASL_SSL,CONTROLLER:SASL_SSL",
			"sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512", "sasl.mechanism.controller.protocol=SCRAM-SHA-512",
			"listener.name.brokers"+nodeLogin, "listener.name.controller"+nodeLogin,
			"listener.name.brokers.ssl.client.auth=required", "listener.name.controller.ssl.client.auth=required",
			"connections.max.reauth.ms=2000", "listener.name.clients.connections.max.reauth.ms=10000", "super.users=User:admin;User:node")
	})
	for _, n := range c.nodes[1:] {
		kit.MustTool(t, "storage", "format", "--config", n.config, "@"+filepath.Join(dir, "format.args"),
			"--add-scram", "SCRAM-SHA-512=[name=node,password=node-secret]",
			"--add-scram", "SCRAM-SHA-512=[name=load,password=load-secret]")
	}
	c.login = kit.Secured(t, dir, "admin", kit.AdminPassword(t, dir))
	c.start()
	asAdmin := func(tool, args string) {
		kit.MustTool(t, tool, append(strings.Fields(args), "--bootstrap-server", c.seeds()[0],
			"--command-config", filepath.Join(dir, "clients", "admin.properties"))...)
	}
	asAdmin("acls", "--add --allow-principal User:load --producer --consumer --topic "+topic+" --group "+groupName)
	asAdmin("configs",
		"--alter --entity-type users --entity-name load --add-config producer_byte_rate=1000000,consumer_byte_rate=10000000,request_percentage=50")
	c.login = kit.Secured(t, dir, "load", "load-secret")
	load := kit.Client(t, "", c.options()...)
	for _, broker := range load.SeedBrokers() {
		kit.Until(t, "each broker knows the ACLs", func() bool {
			resp, err := kmsg.NewPtrMetadataRequest().RequestWith(kit.Context(t), broker)
			return err == nil && len(resp.Topics) == 1
		})
	}
	return c
}
