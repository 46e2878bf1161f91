package doctor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor"
	"gregor/internal/cli/tooltest"
	"gregor/test/kit"
)

// startCluster starts a broker, and lets it create the topic of the groups.
func startCluster(t *testing.T, id string) (addr string) {
	b := kit.MustGet(gregor.Start(t.Context(), gregor.Config{
		Properties: map[string]string{"cluster.id": id, "offsets.topic.num.partitions": "1"},
	}))
	t.Cleanup(func() { kit.Must(t, b.Close()) })
	kit.MustGet((&kmsg.DescribeGroupsRequest{Groups: []string{"g"}}).RequestWith(t.Context(), kit.Client(t, b.Addr())))
	return b.Addr()
}

func TestAddressesOfTwoClustersAreAnError(t *testing.T) {
	t.Parallel()
	east := startCluster(t, "east")
	for other, id := range map[string]string{startCluster(t, "west"): "west", startCluster(t, "east"): "east", east: ""} {
		code, out, _ := tooltest.Run(t, Command(), "", "--bootstrap-server", east+","+other, "--interval-ms", "1")
		isNamed := strings.Contains(out, fmt.Sprintf(`%s to "east", and %s to %q`, east, other, id))
		if isTwo := id != ""; isNamed != isTwo || (code == exitError) != isTwo {
			t.Errorf("got exit code %d, want the second cluster to be %q:\n%s", code, id, out)
		}
	}
}
