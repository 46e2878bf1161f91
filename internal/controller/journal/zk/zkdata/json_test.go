package zkdata

import (
	"os"
	"strings"
	"testing"

	"gregor/internal/metadata"
)

func TestBrokerZnodeMatchesKafka(t *testing.T) {
	golden, err := os.ReadFile("testdata/kafka-3.9.2-listeners.txt")
	if err != nil {
		t.Fatal(err)
	}
	got := BrokerJSON("r-7", []metadata.Endpoint{
		{Name: "INTERNAL", Host: "127.0.0.1", Port: 22193},
		{Name: "CLIENTS", Host: "127.0.0.1", Port: 22194, SecurityProtocol: metadata.SASLPlaintext},
		{Name: "PUBLIC", Host: "127.0.0.1", Port: 22195},
	}, 1795391760216)
	if want := "/brokers/ids/7 e " + string(got) + "\n"; !strings.Contains(string(golden), want) {
		t.Errorf("got %s, which is not in Kafka's output", want)
	}
}
