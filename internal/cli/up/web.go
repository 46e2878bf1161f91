package up

import (
	"fmt"
	"strings"
)

// webPortOffset is subtracted from a broker's client port to get its preferred HTTP port.
const webPortOffset = 1000

// webURL chooses the URL of a broker's HTTP listener, based on the broker's Kafka port. If
// clientPort is 0, any free port is used.
func webURL(planned *plannedPorts, clientPort int) string {
	return localURL(planned.take(clientPort - webPortOffset))
}

func localURL(port int) string { return fmt.Sprint("http://localhost:", port) }

// chooseHTTP chooses the addresses of the consoles and the schema registries.
func (s *start) chooseHTTP(l *layout) (err error) {
	planned := l.brokerPorts()
	ports := make([]int, len(l.Nodes))
	for i, n := range l.Nodes {
		if s.port.Int() != 0 {
			ports[i] = n.ForClients().Port
		}
		l.webURLs = append(l.webURLs, webURL(&planned, ports[i]))
	}
	l.registryURLs, err = s.registryChoice.urls(&planned, ports[0], len(l.Nodes))
	if l.secured != nil {
		for i, url := range l.registryURLs {
			l.registryURLs[i] = strings.Replace(url, "http:", "https:", 1)
		}
	}
	return err
}

// webSettings returns the key=value settings for the web console of the i-th broker.
func (l *layout) webSettings(i int) []string {
	if l.secured != nil {
		return []string{"web.listener=" + l.webURLs[i], "web.console=login"}
	}
	return []string{"web.listener=" + l.webURLs[i], "web.console=open"}
}

// withConsole inserts the console's address into the startup message.
func withConsole(text string, urls ...string) string {
	return strings.Replace(text, "Ctrl-C ends", "The console is at "+strings.Join(urls[:min(len(urls), 3)], " and ")+"\n\nCtrl-C ends", 1)
}
