package operators

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"gregor/test/kit"
)

// A voter that restarts with an empty disk cannot vote at first. /ready?restart must fail during
// that time, because stopping another voter would lose the quorum.
func TestRestartIsNotAllowedWhileAVoterOnAnEmptyDiskDoesNotVote(t *testing.T) {
	t.Parallel()
	n, web := grownQuorum(t, combined)[2], freeAddr(t)
	ask := func() string {
		resp, err := http.Get("http://" + web + "/ready?restart")
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		reason, _ := io.ReadAll(resp.Body)
		return fmt.Sprintf("status %d: %s", resp.StatusCode, reason)
	}
	stop(n)
	n.set("web.listener=http://" + web)
	up(n)
	kit.AwaitText(t, ask, "status 200")
	stop(n)
	if err := os.RemoveAll(n.dataDir()); err != nil {
		t.Fatal(err)
	}
	up(n)
	kit.AwaitText(t, func() string {
		answer := ask()
		if strings.HasPrefix(answer, "status 200") {
			t.Fatal("the node allows the stop of the next one, although it does not vote")
		}
		return answer
	}, "this controller does not vote")
}
