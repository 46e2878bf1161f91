package page

import (
	"testing"

	"gregor/test/kit"
)

// localCommand must rewrite a command from the docs to use the test's own ports, hosts and paths.
// It must reject a command that could reach outside the test. No command is executed here.
func TestLocalCommand(t *testing.T) {
	const refused = ""
	s := &Site{Dir: "/tmp/test/site", portOffset: 300}
	for text, want := range map[string]string{
		"tool kafka1:9092,zk2:2181/kafka --count 10000": "tool localhost:9392,localhost:2481/kafka --count 10000",
		"tool --dir=/var/a @/etc/b /brokers/ids":        "tool --dir=/tmp/test/site/root/var/a @/tmp/test/site/root/etc/b /brokers/ids",
		"tool /tmp/test/other localhost:25000":          "tool /tmp/test/other localhost:25000",
		"gregor up --tiered":                            "gregor up --port 9392 --tiered",
		"gregor up --port 9095":                         "gregor up --port 9395",
		"gregor schemas list":                           "gregor schemas list --url http://localhost:8381",
		"GREGOR_BOOTSTRAP_SERVER= gregor consume a":     refused,
		"env -i gregor consume a":                       refused,
		"tool localhost:7000":                           refused,
		"tool other.invalid:9092":                       refused,
		"tool https://other.invalid/":                   refused,
		"kafka-server-stop.sh --all":                    refused,
		"make && sudo make install":                     refused,
	} {
		got, err := s.localCommand(text)
		if got != want || (err != nil) != (want == refused) {
			t.Errorf("%s: got %q (%v), want %q", text, got, err, want)
		}
	}
}

// The shell function takes the place of the program, and prints where the program would connect.
func TestToolsWithADefaultClusterGetTheSitesAddress(t *testing.T) {
	s := &Site{t: t, Dir: t.TempDir(), Timeout: kit.Patience, portOffset: 300}
	const program = `gregor() { echo "at $(printenv GREGOR_BOOTSTRAP_SERVER)."; }; `
	for text, want := range map[string]string{
		"gregor consume a": "at localhost:9092.",
		"gregor topics --bootstrap-server localhost:9093; gregor produce a": "at localhost:9092.",
		"g=gregor; $g dump a":                                     "at localhost:9092.",
		"(gregor  load a)":                                        "at localhost:9092.",
		"gregor streams-application-reset":                        "at localhost:9092.",
		"GREGOR_BOOTSTRAP_SERVER=localhost:9093 gregor consume a": "at localhost:9093.",
		"gregor topics --list":                                    "at .",
	} {
		s.Sh(program+text, want)
	}
}
