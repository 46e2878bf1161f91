package up

import (
	"fmt"
	"strconv"
	"strings"

	"gregor/internal/cli/tool"
)

// registryPortOffset is how far the first port of the schema registry is below the first port for
// clients: 8081 for 9092.
const registryPortOffset = 1011

// registryChoice is the parsed value of --registry-port. The zero value is the default.
type registryChoice struct {
	off    bool
	chosen bool
	port   int // the first broker's registry port, or 0 for any free port
}

func readRegistryChoice(f *options) (registryChoice, error) {
	text := f.registry.Value()
	if !f.registry.Seen() || text == "off" {
		return registryChoice{off: text == "off"}, nil
	}
	highest := 65536 - f.brokers.Int()
	port, err := strconv.Atoi(text)
	if err != nil || port < 0 || port > highest {
		return registryChoice{}, tool.Usagef("--registry-port %s: must be from 0 to %d, or off", text, highest)
	}
	return registryChoice{chosen: true, port: port}, nil
}

// urls chooses a schema registry URL for each broker. clientPort is the first broker's client port,
// or 0 for arbitrary ports. If a port is busy, urls picks another, or fails if the user chose it
// with --registry-port.
func (c registryChoice) urls(planned *plannedPorts, clientPort, brokers int) (urls []string, err error) {
	if c.off {
		return nil, nil
	}
	first := clientPort - registryPortOffset
	if c.chosen {
		first = c.port
	}
	for i := range brokers {
		wanted := 0
		if first > 0 {
			wanted = first + i
		}
		port := planned.take(wanted)
		if c.chosen && wanted > 0 && port != wanted {
			return nil, fmt.Errorf("port %d is not free for the schema registry; choose another --registry-port, or 0 for any", wanted)
		}
		urls = append(urls, localURL(port))
	}
	return urls, nil
}

// registrySettings returns the key=value settings for the schema registry of the i-th broker.
func registrySettings(urls []string, i int) []string {
	if urls == nil {
		return nil
	}
	return []string{"schema.registry.listener=" + urls[i]}
}

// withRegistry inserts the schema registry's address into the startup message.
func withRegistry(text string, urls []string) string {
	if urls == nil {
		return text
	}
	return strings.Replace(text, "\nCtrl-C ends",
		"The schema registry is at "+strings.Join(urls[:min(len(urls), 3)], " and ")+"\n\nCtrl-C ends", 1)
}
