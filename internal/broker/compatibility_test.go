package broker

import (
	"bytes"
	"flag"
	"fmt"
	"strings"
	"testing"

	"gregor/internal/protocol/wire"
	"gregor/test/kit/generated"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var update = flag.Bool("update", false, "write docs/reference/compatibility.md")

// kafkaVersions lists the stable API versions of an Apache Kafka 4.4.0 broker, as KEY:MIN-MAX.
var kafkaVersions = strings.Fields(`
	0:3-13 1:4-18 2:1-11 3:0-13 8:2-10 9:1-10 10:0-6 11:0-9 12:0-4 13:0-5 14:0-5 15:0-6 16:0-5 17:0-1 18:0-5 19:2-7 20:1-6
	21:0-2 22:0-5 23:2-4 24:0-5 25:0-4 26:0-5 27:1-2 28:0-6 29:1-3 30:1-3 31:1-3 32:1-4 33:0-2 34:1-2 35:1-5 36:0-2 37:0-3
	38:1-3 39:1-2 40:1-2 41:1-3 42:0-3 43:0-2 44:0-1 45:0-1 46:0-0 47:0-0 48:0-1 49:0-1 50:0-0 51:0-0 55:0-2 57:0-2 60:0-2
	61:0-0 64:0-0 65:0-0 66:0-2 68:0-1 69:0-1 71:0-0 72:0-0 74:0-1 75:0-0 76:1-1 77:1-1 78:1-2 79:1-2 80:0-1 81:0-0 83:0-0
	84:0-0 85:0-1 86:0-0 87:0-1 88:0-1 89:0-1 90:0-1 91:0-0 92:0-0 93:0-0 94:0-0`)

func TestCompatibilityPage(t *testing.T) {
	b := new(Broker)
	table := b.tableOf(append(b.apis(), b.quorumAPIs()...))
	var page bytes.Buffer
	page.WriteString("| key | API | versions | for old clients |\n|---:|---|---|---|\n")
	for _, k := range kafkaVersions {
		var key int16
		var lowest, highest int16
		if _, err := fmt.Sscanf(k, "%d:%d-%d", &key, &lowest, &highest); err != nil {
			t.Fatal(err)
		}
		h := table.Find(key)
		if h == nil {
			t.Fatalf("%s is not served, but Apache Kafka 4.4.0 has it", kmsg.NameForKey(key))
		}
		ours := versions(h.Min, h.Max)
		if h.Min != lowest || h.Max != highest {
			t.Errorf("%s is served in versions %s, Apache Kafka 4.4.0 has %s", kmsg.NameForKey(key), ours, versions(lowest, highest))
		}
		old := ""
		if h.Old {
			old = versions(0, h.Min-1)
		}
		fmt.Fprintf(&page, "| %d | %s | %s | %s |\n", key, kmsg.NameForKey(key), ours, old)
	}
	names := func(apis []api) string {
		var all []string
		for _, a := range b.tableOf(apis).Public() {
			all = append(all, a.Key.Name())
		}
		return strings.Join(all, ", ")
	}
	page.WriteString("\nAs in Apache Kafka 3.9, brokers on ZooKeeper do not serve these APIs: " + names(b.quorumAPIs()) +
		".\nOn the listener between brokers they also serve those of the controller: " + names(new(controlPlane).apis()) + ".\n\n")
	if len(kafkaVersions) != len(table.Public()) {
		t.Errorf("the table has %d APIs, %d of them are Kafka's", len(table.Public()), len(kafkaVersions))
	}
	generated.Part{
		Path: "../../docs/reference/compatibility.md", Text: page.String(), Command: "go test ./internal/broker -run Compatibility -update",
	}.Keep(t, *update)
}

func versions(lowest, highest int16) string {
	if lowest == highest {
		return fmt.Sprint(lowest)
	}
	return fmt.Sprintf("%d–%d", lowest, highest)
}

// No API may appear twice in a listener's table. Each supported version must also have a
// description of its wire format, against which requests are validated.
func TestTableHasOneCheckedRowPerAPI(t *testing.T) {
	b, shapes := new(Broker), wire.NewShapes()
	for _, apis := range [][]api{
		append(b.apis(), b.quorumAPIs()...), append(b.apis(), new(controlPlane).apis()...), new(ControllerListener).apis(),
	} {
		seen := make(map[kmsg.Key]bool)
		for _, a := range apis {
			if seen[a.Key] {
				t.Errorf("%s is in the table twice", a.Key.Name())
			}
			seen[a.Key] = true
			// Skip gregor's private APIs. They have their own decoders, which limit their
			// allocations.
			if a.Private {
				continue
			}
			for v := range a.Max + 1 {
				if !a.Serves(v) && !a.IsOld(v) {
					continue
				}
				req := a.Key.Request()
				req.SetVersion(v)
				if _, err := shapes.Check(int16(a.Key), v, req.AppendTo(nil)); err != nil {
					t.Errorf("%s version %d: %v", a.Key.Name(), v, err)
				}
			}
		}
	}
}
