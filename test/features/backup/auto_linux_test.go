package backup

import (
	"syscall"
	"testing"

	"gregor/test/kit"
)

func TestASilentLeaderDoesNotEndTheBackups(t *testing.T) {
	kit.SoakOnly(t)
	t.Parallel()
	c := autoStart(t, kit.ClusterOptions{})
	c.tool("topics --create --topic orders --replica-assignment 3:2:1")
	c.produce(0, 10)
	c.awaitSaved(1)

	// The quota holds broker 3 up in the middle of its part.
	c.tool("configs --alter --entity-type clients --entity-name broker-3-backup-records --add-config consumer_byte_rate=1")
	c.produce(0, 100_000)
	kit.AwaitText(t, c.doctor, autoTooOld, "one has been running since")
	silent := c.Node(3).Pid()
	kit.Must(t, syscall.Kill(silent, syscall.SIGSTOP))
	defer func() { kit.Must(t, syscall.Kill(silent, syscall.SIGCONT)) }()
	c.awaitSaved(2)
	kit.MustTool(t, "backup", "verify", "--from", "file://"+c.dir)
}
