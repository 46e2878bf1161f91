package ecosystem

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Two listeners read 100 orders, of which ten fail. One listener passes those through retry topics
// to the dead letters. The other rolls their transactions back once.
func TestSpringRetriesAndRollsBack(t *testing.T) {
	kit.SoakOnly(t)
	spring := compile(t, "SpringOrders", logger, "org.springframework.kafka:spring-kafka:4.2.1")
	orders := numbers(0, 100)
	failing := slices.DeleteFunc(slices.Clone(orders), func(order string) bool { return !strings.HasSuffix(order, "7") })
	for _, protocol := range []string{"classic", "consumer"} {
		t.Run(protocol, func(t *testing.T) {
			c := startCluster(t, "orders", "orders-dlt", "results")
			kit.Produce(t, c.client(), spread("orders", orders)...)
			application := spring.start(t, c.bootstrap(), protocol)
			for topic, want := range map[string][]string{"orders-dlt": failing, "results": orders} {
				written := c.output(topic)
				written.await(application, len(want))
				expectValues(t, topic, written.all(), want)
			}
			groups, err := (&kmsg.ListGroupsRequest{TypesFilter: []string{protocol}}).RequestWith(kit.Context(t), c.client())
			kit.Must(t, err)
			if !slices.ContainsFunc(groups.Groups, func(g kmsg.ListGroupsResponseGroup) bool { return g.Group == "transacting" }) {
				t.Errorf("got the %s groups %v, want transacting among them", protocol, groups.Groups)
			}
			tries := slices.Concat(orders, failing, failing)
			kit.Until(t, "all orders were tried", func() bool { return len(printed(application, "tried")) >= len(tries) })
			application.Kill()
			expectValues(t, "tries", printed(application, "tried"), tries)
			expectValues(t, "rollbacks", printed(application, "rolled back"), failing)
		})
	}
}

// printed returns the number of each line that reads "EVENT NUMBER".
func printed(p *kit.Process, event string) (values []string) {
	for _, match := range regexp.MustCompile(event+` (\d+)\n`).FindAllStringSubmatch(p.Out.String(), -1) {
		values = append(values, match[1])
	}
	return values
}
