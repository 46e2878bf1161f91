package trash

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/metadata/trash"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"
)

func TestNoTransactionHangsInATopicWhoseDeletionARecoveryForgets(t *testing.T) {
	t.Parallel()
	c := start(t, 1, nil, keepADay)
	broker := c.Brokers[0]
	c.Run("topics --create --topic t")
	c.Produce("t", "kept")
	commit := c.begin("t")
	c.Run("topics --delete --topic t")
	c.awaitTrash("the log is in the trash", func([]trash.Topic) bool { return len(c.strays(1)) == 1 })
	commit()
	c.loseController()
	kit.Must(c.T, os.RemoveAll(metadataOf(broker)))
	c.abortAsPlanned(c.recoverAndStart("--from", broker.Dir, "--with-stray-logs"))
	// Record "a" is visible, because the coordinator still knows that its transaction committed.
	c.wantRecords("t", "0:kept 1:a")
}

func TestARecoverySeesADeletionInTheLogOfAnotherPartition(t *testing.T) {
	t.Parallel()
	c := start(t, 2, nil, keepADay)
	c.Run("topics --create --topic __transaction_state --replica-assignment 1")
	c.Run("topics --create --topic t --replica-assignment 2,1")
	producer := c.transactional(kversion.Stable(), "a", "t")
	kit.Must(c.T, c.Brokers[1].Stop())
	c.Run("topics --delete --topic t")
	c.awaitTrash("the log is in the trash", func([]trash.Topic) bool { return len(c.strays(1)) == 1 })
	c.end(producer, kgo.TryAbort)
	c.loseController()
	kit.Must(c.T, os.RemoveAll(metadataOf(c.Brokers[0])))
	c.abortAsPlanned(c.recoverAndStart("--from", c.Brokers[0].Dir, "--from", c.Brokers[1].Dir))
	c.wantRecords("t", "")
}

var transactionVersions = map[string]*kversion.Versions{"version 1": kversion.V2_6_0(), "version 2": kversion.Stable()}

func TestARecoveryThatSeesNoDeletionEndsOnlyTheTransactionThatIsOver(t *testing.T) {
	t.Parallel()
	for name, versions := range transactionVersions {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := start(t, 2, nil, keepADay)
			c.Run("topics --create --topic __transaction_state --replica-assignment 1")
			c.Run("topics --create --topic t --replica-assignment 2")
			c.Run("topics --create --topic u --replica-assignment 2")
			over := c.transactional(versions, "over", "t")
			running := c.transactional(versions, "running", "u")
			kit.Must(c.T, c.Brokers[1].Stop())
			c.Run("topics --delete --topic t")
			c.end(over, kgo.TryAbort)
			c.loseController()
			c.recoverAndStart("--from", c.Brokers[1].Dir)
			c.AwaitWhole()

			c.end(c.transactional(versions, "over", "t"), kgo.TryCommit)
			c.wantRecords("t", "2:over")
			kit.Produce(t, running, &kgo.Record{Topic: "u", Value: []byte("more")})
			c.end(running, kgo.TryCommit)
			c.wantRecords("u", "0:running 1:more")
		})
	}
}

func TestATransactionInALaterTopicOfTheSameNameCommitsNoAbortedRecords(t *testing.T) {
	t.Parallel()
	c := start(t, 2, nil)
	c.Run("topics --create --topic __transaction_state --replica-assignment 1")
	c.Run("topics --create --topic t --replica-assignment 2")
	producer := c.transactional(transactionVersions["version 1"], "x", "t")
	kit.Must(c.T, c.Brokers[1].Stop())
	c.Run("topics --delete --topic t")
	c.end(producer, kgo.TryAbort)
	c.Run("topics --create --topic t --replica-assignment 1")
	c.addToNext(producer)
	c.loseController()
	c.recoverAndStart("--from", c.Brokers[1].Dir)
	c.AwaitWhole()
	c.wantRecords("t", "")
	kit.AwaitText(t, c.Brokers[0].Log, "cannot continue it")
}

func TestAnAcceptedLossCommitsNoPartOfARunningTransaction(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"version 1": "", "version 2": "0:x"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := start(t, 1, nil, keepADay)
			c.Run("topics --create --topic t")
			c.Run("topics --create --topic u")
			producer := c.transactional(transactionVersions[name], "x", "t", "u")
			c.Run("topics --delete --topic t")
			c.loseController()
			c.recoverAndStart("--from", c.Brokers[0].Dir)
			c.AwaitWhole()
			c.Run("trash restore t --accept-loss --execute")
			if want == "" {
				kit.AwaitText(t, c.Brokers[0].Log, "cannot continue it")
			}
			if err := producer.EndTransaction(kit.Context(t), kgo.TryCommit); (err != nil) != (want == "") {
				t.Errorf("the commit returns %v", err)
			}
			c.wantRecords("t", want)
			c.wantRecords("u", want)
		})
	}
}

func metadataOf(node *kit.Server) string { return filepath.Join(node.Dir, "__cluster_metadata-0") }

// loseController stops all nodes, and removes the controller's metadata.
func (c *cluster) loseController() {
	for _, b := range c.Brokers {
		if err := b.Stop(); !errors.Is(err, os.ErrProcessDone) {
			kit.Must(c.T, err)
		}
	}
	kit.Must(c.T, c.controller.Stop())
	kit.Must(c.T, os.RemoveAll(metadataOf(c.controller)))
}

func (c *cluster) recoverAndStart(options ...string) (plan string) {
	config := filepath.Join(c.controller.Dir+".config", "server.properties")
	plan = kit.MustTool(c.T, "recover", append(options, "--config", config, "--execute")...)
	c.controller.Restart(c.T)
	for _, b := range c.Brokers {
		b.Restart(c.T)
	}
	return plan
}

// abortAsPlanned takes the output of `gregor recover`, and runs the command suggested there. That
// command aborts the open transactions of topic "t".
func (c *cluster) abortAsPlanned(plan string) {
	c.awaitWaitingTopic()
	c.Run("recover --topic t", "t-0: its open transactions")
	_, command, _ := strings.Cut(plan, "started, run: gregor ")
	command, _, _ = strings.Cut(command, "\n")
	c.Run(strings.Replace(command, "--bootstrap-server HOST:PORT", "", 1), "are aborted in partition 0")
}
