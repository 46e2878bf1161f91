package e2e

import (
	"os/exec"
	"strings"
	"testing"

	"gregor/test/kit"
)

// Each tool that waits for a coordinator or a leader says why there is none.
func TestWaitingToolsNameTheCause(t *testing.T) {
	t.Parallel()
	c := kit.StartCluster(t, kit.ClusterOptions{
		Extra: []string{"offsets.topic.replication.factor=4", "transaction.state.log.replication.factor=5"},
	})
	bootstrap := "--bootstrap-server=" + c.Node(1).Addr
	kit.MustTool(t, "topics", bootstrap, "--create", "--topic", "here", "--replica-assignment", "1")
	kit.MustTool(t, "topics", bootstrap, "--create", "--topic", "away", "--replica-assignment", "3")
	if err := c.Node(3).Stop(); err != nil {
		t.Fatal(err)
	}
	const (
		noOffsets = "2 brokers run, and the topic __consumer_offsets needs 4. Start more brokers, or lower offsets.topic.replication.factor."
		noTxns    = "2 brokers run, and the topic __transaction_state needs 5."
		noLeader  = "Partition away-0 has no leader: no broker with a replica runs. Start broker 3."
	)
	for command, cause := range map[string]string{
		"console-consumer --topic here --group g":      noOffsets,
		"console-share-consumer --topic here":          noOffsets,
		"consumer-groups --describe --group g":         noOffsets,
		"consumer-perf-test --topic here --messages 1": noOffsets,
		"transactions describe --transactional-id t":   noTxns,
		"console-consumer --topic away --partition 0":  noLeader,
		"console-producer --topic away":                noLeader,
	} {
		name, args, _ := strings.Cut(command, " ")
		cmd := exec.Command(kit.Binary(t), append([]string{name, bootstrap}, strings.Fields(args)...)...)
		cmd.Stdin = strings.NewReader("a record\n")
		tool := kit.StartProcess(t, cmd)
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			kit.AwaitText(t, tool.Out.String, cause)
		})
	}
}
