package kit

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

func TestAClusterHasLongTimeoutsUnlessTheTestSetsItsOwn(t *testing.T) {
	t.Parallel()
	cluster := StartCluster(t, ClusterOptions{Nodes: 1, Extra: []string{"offsets.commit.timeout.ms=123"}})
	described := MustGet(kadm.NewClient(Client(t, cluster.Node(1).Addr)).DescribeBrokerConfigs(Context(t), 1))
	got := map[string]string{}
	for _, setting := range described[0].Configs {
		got[setting.Key] = setting.MaybeValue()
	}
	for key, want := range map[string]string{"log.dir.hang.timeout.ms": "60000", "offsets.commit.timeout.ms": "123"} {
		if got[key] != want {
			t.Errorf("%s is %q, want %s", key, got[key], want)
		}
	}
}
