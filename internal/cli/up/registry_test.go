package up

import (
	"net"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
)

func TestOnlyAChosenPortOfTheRegistryMustBeFree(t *testing.T) {
	first := kit.FreePorts(t, 3)
	free, busy, ofConsole := localURL(first), localURL(first+1), localURL(first+2)
	taken, err := net.Listen("tcp", strings.TrimPrefix(busy, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	urls, err := registryChoice{}.urls(&plannedPorts{first + 2}, first+registryPortOffset, 3)
	if err != nil || len(urls) != 3 || urls[0] != free || slices.Contains(urls, busy) || slices.Contains(urls, ofConsole) {
		t.Errorf("by default: got %v, %v; want %s and two other free ports", urls, err, free)
	}
	_, err = registryChoice{chosen: true, port: first}.urls(&plannedPorts{}, 0, 3)
	if err == nil || !strings.Contains(err.Error(), "--registry-port") {
		t.Errorf("with a chosen port: got %v, want advice", err)
	}
	urls, err = registryChoice{off: true}.urls(&plannedPorts{}, 0, 3)
	if urls != nil || err != nil {
		t.Errorf("turned off: got %v, %v", urls, err)
	}
}
