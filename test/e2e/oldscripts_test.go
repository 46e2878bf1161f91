package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/protocol/request"
	"gregor/test/kit"
	"gregor/test/kit/zookeeper"
)

func TestOldScriptsFindTheirOwnBrokersInZooKeeper(t *testing.T) {
	t.Parallel()
	connect := zookeeper.StartAny(t).Connect
	dir := t.TempDir()
	kit.Must(t, os.WriteFile(filepath.Join(dir, "brief"), []byte("default.api.timeout.ms=1"), 0o600))
	start := func(line string) *kit.Process {
		cmd := exec.Command(kit.Binary(t), strings.Fields(strings.ReplaceAll(line, "ZK", connect))...)
		cmd.Dir = dir
		return kit.StartProcess(t, cmd)
	}
	ends := func(p *kit.Process, wantCode int, want string) {
		t.Helper()
		if code := p.Wait(t); code != wantCode || !strings.Contains(p.Out.String(), want) {
			t.Errorf("%v: got the exit code %d and %q, want %d and %q", p.Cmd.Args, code, &p.Out, wantCode, want)
		}
	}
	ends(start("cub zk-ready ZK/kafka 60"), 0, "")
	ends(start("topics --zookeeper ZK/kafka --list --command-config brief"), 1, "needs a running broker")
	waiting := start("cub kafka-ready 1 120 -z ZK/kafka")
	addr := kit.StartCluster(t, kit.ClusterOptions{Nodes: 1, ZooKeeper: connect + "/kafka", Extra: []string{
		"authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "super.users=User:ANONYMOUS",
	}}).Node(1).Addr
	ends(waiting, 0, "")
	ends(start("ub kafka-ready 1 -b PLAINTEXT://"+addr+" 60"), 0, "")
	ends(start("cub kafka-ready --bootstrap_broker_list="+addr+" 2 0"), 1, "Kafka is not ready")
	ends(start("topics --zookeeper ZK/kafka --create --topic orders --partitions 1 --replication-factor 1"), 0, "Created topic orders")
	ends(start("configs --zookeeper ZK/kafka --alter --entity-type topics --entity-name orders --add-config retention.ms=77"), 0, addr)
	ends(start("acls --authorizer-properties zookeeper.connect=ZK/kafka --add --allow-principal User:ann --topic orders"), 0, "")
	ends(start("acls --list --bootstrap-server "+addr), 0, "User:ann")

	// Another cluster has registered the same address.
	for _, znode := range []string{
		"/cluster", `/cluster/id {"id":"other"}`, "/brokers", "/brokers/ids", `/brokers/ids/1 {"endpoints":["PLAINTEXT://` + addr + `"]}`,
	} {
		ends(start("zookeeper-shell ZK create "+znode), 0, "")
	}
	ends(start("topics --zookeeper ZK --delete --topic orders --command-config brief"), 1, "another cluster answers")

	// That cluster is now reachable, but the address of one of its brokers still leads elsewhere.
	other := kit.Start(t, kit.Options{Ours: true}).Addr
	id := kit.MustGet(request.Metadata(kit.Context(t), kit.Client(t, other))).ClusterID
	ends(start(`zookeeper-shell ZK set /cluster/id {"id":"`+*id+`"}`), 0, "")
	ends(start(`zookeeper-shell ZK create /brokers/ids/2 {"endpoints":["PLAINTEXT://`+other+`"]}`), 0, "")
	ends(start("topics --zookeeper ZK --list --command-config brief"), 1, "another cluster answers")
	ends(start("zookeeper-shell ZK delete /brokers/ids/1"), 0, "")
	ends(start("topics --zookeeper ZK --list"), 0, other)
	ends(start("topics --zookeeper ZK/kafka --describe"), 0, "retention.ms=77")
}
