// Package interop tests gregor against Apache Kafka and librdkafka. It runs their tools and clients
// against gregor, compares the output of gregor's tools with Kafka's, and starts each broker on the
// other's data directory. The tests need Java, Maven and kcat, and run only with `make interop`.
//
// A normal run does each kind of comparison once. GREGOR_SOAK=1 adds long variants, more rounds,
// and variants in which gregor and Kafka swap roles.
//
// Two environment variables help to find out which side causes a difference:
//   - GREGOR_TARGET=apache replaces gregor's broker with Apache Kafka.
//   - GREGOR_TOOLS=apache replaces gregor's tools with Kafka's. Any remaining difference is then a
//     fault of the tests.
package interop

import (
	"fmt"
	"os"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/reference"
)

func TestMain(m *testing.M) {
	if os.Getenv("GREGOR_INTEROP") == "" {
		fmt.Println("needs Java, Maven and kcat: run make interop")
		os.Exit(0)
	}
	kit.Main(m)
}

func kafka(t *testing.T) *reference.Kafka {
	t.Helper()
	k, err := reference.Fetch(t.Context(), reference.Version)
	if err != nil {
		t.Fatal(err)
	}
	return k
}
