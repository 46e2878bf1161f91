package membership

import (
	"fmt"
	"net"
	"testing"

	"gregor/internal/base/health"
	"gregor/internal/config"
	"gregor/internal/network/listeners"
	"gregor/internal/network/peer"
	"gregor/test/kit"
)

func TestAdvertisedAddressIsAProblemOnlyIfNobodyListens(t *testing.T) {
	var problems health.Board
	m := &Member{o: Options{Problems: &problems}}
	l := config.Listener{Name: "CLIENTS", Host: "127.0.0.1", Port: kit.FreePort(t)}
	check := func() bool {
		_, err := asker{self: func() peer.Identity { return peer.Identity{} }}.hello(kit.Context(t), l.Addr())
		return m.noteAnswer(l, err)
	}
	check()
	kit.ExpectProblems(t, problems.ReportTo, fmt.Sprint("doubtful_setting advertised address ", l))

	refusing, err := net.Listen("tcp", l.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer refusing.Close()
	go func() {
		if c, err := refusing.Accept(); err == nil {
			c.Close()
		}
	}()
	if check() {
		t.Error("a listener that refuses this node would be asked again")
	}
	kit.ExpectProblems(t, problems.ReportTo)
}

func TestOnlyAContainerHasPublishedPorts(t *testing.T) {
	for _, c := range []struct {
		listener, host     string
		port               int
		inContainer, alone bool
		want               bool
	}{
		{listener: "SSL", host: "example.com", port: 29093, inContainer: true, want: true},
		{listener: "SSL", host: "localhost", port: 9093, inContainer: true, want: true},
		{listener: "SSL", host: "host.docker.internal", port: 9093, inContainer: true, want: true},
		{listener: "SSL", host: "misspelled", port: 9093, inContainer: true},
		{listener: "SSL", host: "localhost", port: 29093},
		{listener: "PLAINTEXT", host: "localhost", port: 29092, inContainer: true},
		{listener: "PLAINTEXT", host: "localhost", port: 29092, inContainer: true, alone: true, want: true},
	} {
		props := map[string]string{"listeners": "PLAINTEXT://kafka:9092,SSL://kafka:9093"}
		if !c.alone {
			props["zookeeper.connect"] = "localhost:2181"
		}
		v, _, err := config.ParseBroker(props)
		if err != nil {
			t.Fatal(err)
		}
		configured, err := v.Listeners()
		if err != nil {
			t.Fatal(err)
		}
		m := &Member{o: Options{Live: config.NewLive(v), Listeners: &listeners.Set{Configured: configured}, InContainer: c.inContainer}}
		if got := m.isPublished(config.Listener{Name: c.listener, Host: c.host, Port: c.port}); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
