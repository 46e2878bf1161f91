package up

import (
	"fmt"
	"net"
	"runtime"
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

// Between the choice of a port and the start of its broker, the system must not give the port to
// another connection.
func TestAConsolesPortIsReservedUntilItsBrokerListens(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("other systems let a connection ask for a reserved port")
	}
	peer := kit.MustGet(net.Listen("tcp", "127.0.0.1:0"))
	defer peer.Close()
	var address *net.TCPAddr
	kit.Until(t, "the console gets the port that it prefers", func() bool {
		probe := kit.MustGet(net.Listen("tcp", "127.0.0.1:0"))
		address = probe.Addr().(*net.TCPAddr)
		kit.Must(t, probe.Close())
		return webURL(&plannedPorts{}, address.Port+webPortOffset) == localURL(address.Port)
	})
	if conn, err := net.DialTCP("tcp", address, peer.Addr().(*net.TCPAddr)); err == nil {
		conn.Close()
		t.Errorf("a connection has taken port %d", address.Port)
	}
	kit.Must(t, kit.MustGet(net.ListenTCP("tcp", address)).Close())
}
