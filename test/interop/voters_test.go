package interop

import (
	"fmt"
	"syscall"
	"testing"

	"gregor/test/kit"
)

// A gregor voter sends its supported kraft.version and its address to a quorum leader that runs
// Apache Kafka. The leader must then be able to raise kraft.version, and must store the voter's new
// address after a change.
func TestVoterReportsToApacheKafka(t *testing.T) {
	kit.SoakOnly(t)
	k := kafka(t)
	t.Parallel()
	leader, voter := newMachine(t, k, 1), newMachine(t, k, 2)
	voters := fmt.Sprintf("controller.quorum.voters=1@%s,2@%s", leader.controller(), voter.controller())
	leader.configure("controller", voters, "controller.quorum.fetch.timeout.ms=60000", "log.dirs="+t.TempDir())
	voter.configure("controller", voters)
	leader.start("gregor")
	voter.start("gregor")
	status := []string{"--bootstrap-controller", leader.controller(), "describe", "--status"}
	awaitTool(t, `HighWatermark:\s+[1-9]`, "metadata-quorum", status...)
	leader.stop(syscall.SIGTERM)
	leader.start("apache")
	for awaitTool(t, `LeaderId:\s+(\d)`, "metadata-quorum", status...)[1] != "1" {
		voter.stop(syscall.SIGTERM) // a clean stop hands the leadership to the Apache Kafka node
		voter.start("gregor")
	}
	awaitTool(t, "upgraded", "features", "--bootstrap-controller", leader.controller(), "upgrade", "--feature", "kraft.version=1")

	voter.stop(syscall.SIGTERM)
	voter.port = kit.FreePort(t)
	voter.configure("controller", "controller.quorum.bootstrap.servers="+leader.controller())
	voter.start("gregor")
	awaitTool(t, `(?s)LeaderId:\s+1.*CurrentVoters:.*`+voter.controller(), "metadata-quorum", status...)
}
