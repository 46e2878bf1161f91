package console

import (
	"fmt"
	"testing"

	"gregor/test/kit"
)

// The web console must work even if it cannot reach the broker's advertised port. That happens
// inside a container whose port is mapped to a different port on the host.
func TestInsecureConsoleWorksBehindAPublishedPort(t *testing.T) {
	b := newBrowser(t)
	port, published := kit.FreePort(t), kit.FreePort(t)
	s := kit.Start(t, kit.Options{Ours: true, Port: port, Extra: withConsole("web.console=insecure",
		fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,OUTSIDE://localhost:0", port),
		fmt.Sprintf("advertised.listeners=PLAINTEXT://localhost:%d,OUTSIDE://localhost:%d", port, published),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OUTSIDE:PLAINTEXT", "web.console.listener.name=OUTSIDE",
	)})
	b.base = consoleURL(t, s)
	kit.AwaitMatch(t, s.Log, "the console has no login")
	b.open("/")
	b.see("main", "1 of 1", "This console has no login")
	b.see("#findings", "web.console")
	b.review("insecure")
}
