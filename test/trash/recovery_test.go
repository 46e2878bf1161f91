package trash

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/trash"
	"gregor/test/kit"
)

func TestNoTransactionHangsInATopicWhoseDeletionARecoveryForgets(t *testing.T) {
	t.Parallel()
	c := start(t, 1, nil, keepADay)
	broker := c.brokers[0]
	c.run("topics --create --topic t")
	c.produce("t", "kept")
	commit := c.begin("t")
	c.run("topics --delete --topic t")
	c.awaitTrash("the log is in the trash", func([]trash.Topic) bool { return len(c.strays(1)) == 1 })
	commit()
	c.must(broker.Stop())
	c.must(c.controller.Stop())
	c.must(os.RemoveAll(filepath.Join(broker.Dir, "__cluster_metadata-0")))
	c.must(os.RemoveAll(filepath.Join(c.controller.Dir, "__cluster_metadata-0")))

	plan := kit.MustTool(t, "recover", "--config", filepath.Join(c.controller.Dir+".config", "server.properties"), "--from", broker.Dir, "--with-stray-logs", "--execute")
	c.controller.Restart(t)
	broker.Restart(t)
	client := c.client()
	kit.Until(t, "the topic is listed as one that waits", func() bool {
		list, _ := trash.ListWithRestored(kit.Context(t), client)
		return len(list) == 1
	})
	c.run("recover --topic t", "t-0: its open transactions")
	_, command, _ := strings.Cut(plan, "started, run: gregor ")
	command, _, _ = strings.Cut(command, "\n")
	c.run(strings.Replace(command, "--bootstrap-server HOST:PORT", "", 1), "are aborted in partition 0")
	c.wantRecords("t", "0:kept")
}
