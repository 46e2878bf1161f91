package cli

import (
	"path/filepath"
	"slices"
	"strings"
)

// connectScripts are Kafka's scripts that run connectors, which are Java classes.
var connectScripts = []string{
	"connect-standalone", "connect-distributed", "connect-mirror-maker", "connect-plugin-path", "connect-internal-topics",
}

// whereIs returns advice on where to get a Java program that gregor does not include, such as Kafka
// Connect. It returns "" if word names no such program.
func whereIs(word string) string {
	name := filepath.Base(word)
	name = strings.TrimPrefix(strings.TrimSuffix(name, filepath.Ext(name)), "kafka-")
	switch name {
	case "connect":
		name = "connect-standalone"
	case "mirror-maker":
		name = "connect-mirror-maker"
	}
	if !slices.Contains(connectScripts, name) {
		return ""
	}
	return "Kafka Connect and MirrorMaker 2 are Java programs, and are not part of gregor.\n" +
		"Download Apache Kafka from https://kafka.apache.org/downloads, and run its " + name + ".sh.\n" +
		"Name gregor's brokers in bootstrap.servers. The manual has an example of each."
}
