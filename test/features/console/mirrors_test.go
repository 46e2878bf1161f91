package console

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

func TestAMirrorShowsItsLagAndErrorsAndCanBePaused(t *testing.T) {
	b, s := start(t)
	b.open("/brokers")
	b.follow("Mirrors")
	b.see("#mirrors", "No mirrors", "gregor mirror create")

	source := kit.Start(t, kit.Options{Ours: true})
	kit.CreateTopic(t, source.Addr, "orders", 60)
	kit.CreateTopic(t, s.Addr, "own", 1)
	producer := kit.Client(t, source.Addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	groups := regexp.QuoteMeta(markup)
	kit.MustTool(t, "mirror", "create", "dr", "--bootstrap-server", s.Addr, "--source", source.Addr,
		"--topics", "o.*", "--exclude-groups", groups)
	kit.CreateTopic(t, source.Addr, "own", 1)
	b.see("#mirrors", "dr following "+source.Addr+" 1 0 0s 1 warning")
	b.review("mirrors")
	b.follow("dr")
	b.see("#summary", groups)
	b.see("#warnings", "The mirror skips topic own")
	b.see("pre", "gregor mirror promote dr", "gregor mirror failover dr")

	b.act("pause-mirror")
	kit.Produce(t, producer, &kgo.Record{Topic: "orders", Partition: 55}, &kgo.Record{Topic: "orders", Partition: 55})
	b.see("#topics", "orders paused 60 2")
	b.follow("orders")
	b.count("#partitions tbody tr", 50)
	b.follow("Lag")
	b.see("#partitions tbody tr:first-child", "55 1 0 2")
	b.follow("dr")
	b.act("resume-mirror")
	b.see("#topics", "orders following 60 0 0s none")

	b.open("/topic?name=own")
	b.count("#add-partitions", 1)
	b.open("/topic?name=orders")
	b.see("main", "This topic is a read-only copy in mirror dr")
	b.count("#add-partitions", 0)
	b.review("mirrored-topic")
	b.follow("Produce")
	b.refused("Topic orders is a read-only copy", "produce", "value=lost")
	b.open("/topic/delete-records?name=orders&before=the+end")
	b.refused("delete the records at the source", "delete-records", "confirm=orders")

	source.Kill()
	b.open("/mirror?name=dr")
	b.see("#topics", "errors in 60 partitions", "the source cannot be reached")
	b.see("#errors", "the source cannot be reached")
	b.review("mirror")
	kit.MustTool(t, "mirror", "failover", "dr", "--bootstrap-server", s.Addr, "--execute")
	b.refused("the state of the mirror is ended now", "pause-mirror")
	b.see("#topics", "orders open")
	b.open("/topic/produce?name=orders")
	b.act("produce", "value=taken")
}

func TestMirrorsAreShownAndChangedWithTheUsersPermissions(t *testing.T) {
	b := newBrowser(t)
	port := kit.FreePort(t)
	s := kit.Start(t, kit.Options{Ours: true, Port: port, Extra: withConsole(
		"web.console=login", authorizer, "super.users=User:ANONYMOUS", "sasl.enabled.mechanisms=PLAIN",
		fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,SASL_PLAINTEXT://localhost:0", port),
		"listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "+
			`user_alice="secret";`,
	)})
	source := kit.Start(t, kit.Options{Ours: true})
	kit.CreateTopic(t, source.Addr, "orders", 1)
	kit.CreateTopic(t, source.Addr, "salaries", 1)
	kit.MustTool(t, "mirror", "create", "dr", "--bootstrap-server", s.Addr, "--source", source.Addr, "--topics", ".*")
	admin := kadm.NewClient(kit.Client(t, s.Addr))
	allow := func(acls *kadm.ACLBuilder, op kadm.ACLOperation) {
		acls = acls.Allow("User:alice").ResourcePatternType(kadm.ACLPatternLiteral).Operations(op)
		kit.Must(t, kit.MustGet(admin.CreateACLs(kit.Context(t), acls))[0].Err)
	}
	allow(kadm.NewACLs().Topics("orders"), kadm.OpWrite)
	b.base = consoleURL(t, s)
	b.open("/mirrors")
	b.submit("login", "user=alice", "password=secret")
	b.see(".problem", "You may not")
	b.open("/topic/produce?name=orders")
	b.refused("Topic orders is a read-only copy", "produce", "value=lost")

	allow(kadm.NewACLs().Clusters(), kadm.OpDescribeConfigs)
	b.open("/mirror?name=dr")
	b.see("#topics", "orders")
	b.count("#topics tbody tr", 1)
	b.refused("You may not", "pause-mirror")
	b.open("/mirror/topic?name=dr&topic=salaries")
	b.see(".problem", "or you may not see it")
}
