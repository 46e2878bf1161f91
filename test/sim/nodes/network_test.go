package nodes

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/neterr"
)

const serverAddress = "127.0.1.2:9092"

// pair is a connection between two machines.
type pair struct {
	network                *network
	clientPort, serverPort *port
	client, server         net.Conn
}

func connectPair(t *testing.T) pair {
	t.Helper()
	p := pair{network: newNetwork(1)}
	p.clientPort = p.network.attach("127.0.1.1", false)
	p.serverPort = p.network.attach("127.0.1.2", false)
	l, err := p.serverPort.listen(t.Context(), serverAddress)
	if err == nil {
		p.client, err = p.clientPort.dial(t.Context(), serverAddress)
	}
	if err == nil {
		p.server, err = l.Accept()
	}
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestPeerOfKilledProcessReadsItsLastWritesAndIsThenRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := connectPair(t)
		for _, word := range []string{"one ", "two ", "three"} {
			_, _ = io.WriteString(p.server, word)
		}
		p.serverPort.close(false)
		if got, err := io.ReadAll(p.client); string(got) != "one two three" || err != nil {
			t.Errorf("read %q and %v, want all three words in order, and the end of the stream", got, err)
		}
		if _, err := p.clientPort.dial(t.Context(), serverAddress); !neterr.IsRefused(err) {
			t.Errorf("a new dial got %v, want a refusal", err)
		}
	})
}

func TestMachineWithoutPowerIsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := connectPair(t)
		began := time.Now()
		p.serverPort.close(true)
		if _, err := p.client.Read(make([]byte, 1)); !errors.Is(err, syscall.ETIMEDOUT) || time.Since(began) != silenceLimit {
			t.Errorf("a read got %v after %v, want a timeout after %v", err, time.Since(began), silenceLimit)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := p.clientPort.dial(ctx, serverAddress); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a new dial got %v, want no answer", err)
		}
	})
}

func TestConnectionOutlivesOnlyAShortCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := connectPair(t)
		p.network.setCut("127.0.1.2")
		_, _ = io.WriteString(p.server, "x")
		_ = p.client.SetReadDeadline(time.Now().Add(time.Second))
		if _, err := p.client.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("a read during the cut got %v, want its deadline", err)
		}
		p.network.setCut()
		_ = p.client.SetReadDeadline(time.Time{})
		if _, err := p.client.Read(make([]byte, 1)); err != nil {
			t.Errorf("a read after a short cut got %v, want the byte", err)
		}
		p.network.setCut("127.0.1.2")
		clock.Sleep(t.Context(), silenceLimit)
		p.network.setCut()
		if _, err := p.client.Read(make([]byte, 1)); !errors.Is(err, syscall.ETIMEDOUT) {
			t.Errorf("a read after a long cut got %v, want a broken connection", err)
		}
	})
}

func TestOneWayLinkLosesOnlyItsDirection(t *testing.T) {
	arrives := func(from, to net.Conn) bool {
		_, _ = io.WriteString(from, "x")
		_ = to.SetReadDeadline(time.Now().Add(2 * maxDelay))
		_, err := to.Read(make([]byte, 1))
		return err == nil
	}
	type works struct{ request, answer, dial bool }
	for link, want := range map[oneWay]works{
		{inbound: true}:                      {answer: true},
		{inbound: false}:                     {request: true},
		{inbound: true, byConnection: true}:  {},
		{inbound: false, byConnection: true}: {request: true, answer: true, dial: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := connectPair(t)
			link.host = p.serverPort.host
			p.network.setOneWay(link)
			got := works{request: arrives(p.client, p.server), answer: arrives(p.server, p.client)}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			_, err := p.clientPort.dial(ctx, serverAddress)
			got.dial = err == nil
			if got != want {
				t.Errorf("without %v the server: got %+v, want %+v", link, got, want)
			}
		})
	}
}
