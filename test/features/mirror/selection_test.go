package mirror

import (
	"strings"
	"testing"

	"gregor/test/kit"
)

// withTopics starts a cluster that has a record in each of the topics.
func withTopics(t *testing.T, topics string, settings ...string) *cluster {
	c := start(t, settings...)
	for topic := range strings.FieldsSeq(topics) {
		c.Run("topics --create --topic " + topic)
		c.Produce(topic, "a")
	}
	return c
}

func (c *cluster) wantTopics(want string) {
	c.T.Helper()
	if got := strings.Join(strings.Fields(c.Stdout("topics --list --exclude-internal")), " "); got != want {
		c.T.Errorf("the cluster has the topics %q, want %q", got, want)
	}
}

func (c *cluster) wantGroups(want string) {
	c.T.Helper()
	if got := strings.Join(strings.Fields(c.Stdout("consumer-groups --list")), " "); got != want {
		c.T.Errorf("the cluster has the groups %q, want %q", got, want)
	}
}

func TestAMirrorTakesListsAndExclusions(t *testing.T) {
	t.Parallel()
	source, target := withTopics(t, "orders payments debug-1 secret"), start(t)
	for _, group := range []string{"billing", "shipping", "other"} {
		source.commit(group, "orders", 1)
	}
	create := "mirror create dr --source " + source.Addr
	target.Fails(create+" --topics orders,paymnets", `no topic of the source matches "paymnets"`)
	target.Fails(create+" --topics .* --exclude .*", "no topic of the source matches")
	target.Fails(create+" --topics orders --groups billing,shiping", `no group of the source matches "shiping"`)
	target.Fails(create+" --topics orders --groups billing --no-groups", "cannot be used with")
	target.Run("mirror status", "no mirrors")

	create += " --topics (?!debug-).* --exclude secret"
	for range 2 {
		args := append(strings.Fields(create), "--groups", "billing, shipping", "--bootstrap-server", target.Addr)
		kit.MustGet(kit.TryTool(t, "", args, 0, "copies 2 topics"))
	}
	target.Run("mirror status --json", `"billing|shipping"`)

	t.Log("an update keeps what is excluded")
	target.Fails("mirror update dr --topics orders,gone", `matches "gone"`)
	target.Run("mirror update dr --exclude later")
	target.Run("mirror update dr --topics .*")
	source.Run("topics --create --topic later")
	target.Fails("mirror promote dr --exclude paymnets --execute", `exclusion "paymnets"`)
	target.Run("mirror promote dr --exclude payments --execute", "Opened 1 topic")
	target.Run("mirror promote dr --execute", "Opened 1 topic")
	target.wantTopics("orders payments")
	target.wantGroups("billing shipping")
}

func TestOtherCommandsSelectTopicsAsAMirrorDoes(t *testing.T) {
	t.Parallel()
	c := withTopics(t, "orders.eu orders-eu payments debug-1", "deleted.topic.retention.ms=3600000")
	c.Run("balance --topics ord.*,payments --exclude orders-eu --replication-factor 1", "orders.eu and payments")
	c.Fails("balance --topic payments,x.*", `no topic matches "x.*"`)

	c.Run("recover --topics ord.*,payments --exclude orders-eu", "(2 checked)")
	c.Fails("recover --topics payments,x.*", "there is no topic x.*")
	c.Fails("recover --exclude paymnets --execute", `exclusion "paymnets"`)

	store := kit.FileURL(t.TempDir())
	c.Fails("backup create --topics payments,gone --to "+store, `no topic matches "gone"`)
	c.Run("backup create --exclude debug-.* --to "+store, "3 topics")
	other := start(t)
	other.Fails("backup restore --execute --topics payments,debug-1 --from "+store, `matches "debug-1"`)
	other.Run("backup restore --execute --topics ord.*,payments --exclude orders.eu --from " + store)
	other.wantTopics("orders-eu payments")

	c.Run("topics --delete --topic .*")
	c.Fails("trash empty payments,gone --execute", `has no topic "gone"`)
	c.Fails("trash empty --exclude payments,ordres-eu --execute", `exclusion "ordres-eu"`)
	c.Fails("trash restore ord.* --execute", "one topic at a time")
	c.Run("trash empty orders.eu --execute", "Removed 1 topic")
	c.Await("trash empty --exclude orders-eu --execute", "Removed 2 topics")
	c.Run("trash list ord.*", "orders-eu")
}
