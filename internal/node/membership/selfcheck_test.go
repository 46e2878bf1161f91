package membership

import (
	"fmt"
	"net"
	"testing"

	"gregor/internal/base/health"
	"gregor/internal/config"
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
