package up

import (
	"fmt"
	"slices"
	"testing"

	"gregor/internal/cli/clusterdir"
	"gregor/test/kit"
)

// The HTTP ports are normally at fixed offsets from the broker port. A secured cluster keeps the
// random broker ports that --port 0 gave it, so such an offset can hit another broker's port. The
// consoles and registries must avoid that port.
func TestConsolesAndRegistriesLeaveThePortsOfBrokersAlone(t *testing.T) {
	for _, distance := range []int{webPortOffset, registryPortOffset, registryPortOffset - 1} {
		port := kit.FreePorts(t, 1)
		l := prepared(t, t.TempDir(), "--brokers", "2")
		l = &layout{Cluster: l.Cluster}
		for i, port := range []int{port + distance, port} {
			controllers := []clusterdir.Listener{
				{Name: "CONTROLLER", Host: "localhost", Port: 1}, {Name: "CONTROLLER", Host: "localhost", Port: 2},
			}
			l.Nodes[i].SetForStart(startKeys,
				clusterdir.Quorum(i+1, controllers, clusterdir.Listener{Name: "PLAINTEXT", Host: "localhost", Port: port}))
		}
		s := &start{options: newOptions()}
		kit.Must(t, s.parse([]string{"--port", fmt.Sprint(port + distance), "--data", t.TempDir()}))
		kit.Must(t, s.chooseHTTP(l))
		if urls := slices.Concat(l.webURLs, l.registryURLs); slices.Contains(urls, localURL(port)) {
			t.Errorf("broker 2 has port %d, but the consoles and registries get %v", port, urls)
		}
	}
}
