package page

import "testing"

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
