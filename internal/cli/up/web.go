package up

import (
	"fmt"
	"net"
	"strings"

	"gregor/internal/freeport"
)

// webPorts is how far the HTTP port of a broker is below its port for clients, if that one is free.
const webPorts = 1000

// webURL chooses the HTTP listener of a broker. clientPort is 0 if the user asked for any free ports.
func webURL(clientPort int) string {
	if port := clientPort - webPorts; port > 0 {
		if l, err := net.Listen("tcp", fmt.Sprint("localhost:", port)); err == nil {
			defer l.Close()
			return fmt.Sprint("http://localhost:", port)
		}
	}
	port, _ := freeport.Next() // after an error it is 0, and the broker will say what is wrong
	return fmt.Sprint("http://localhost:", port)
}

// webSettings returns the settings of a broker of a cluster for its console.
func (l layout) webSettings(id int) []string {
	switch {
	case l.webURLs == nil:
		return nil
	case l.secured != nil:
		return []string{"web.listener=" + l.webURLs[id-1], "web.console=login"}
	}
	return []string{"web.listener=" + l.webURLs[id-1], "web.console=open"}
}

// withConsole adds the address of the console to the text after a start.
func withConsole(text string, urls ...string) string {
	return strings.Replace(text, "Ctrl-C ends", "The console is at "+strings.Join(urls[:min(len(urls), 3)], " and ")+"\n\nCtrl-C ends", 1)
}
