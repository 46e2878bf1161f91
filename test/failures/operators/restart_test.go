package operators

import (
	"testing"
)

// This is the control case for the tests of operator mistakes. Every cluster layout that they use
// must keep its records when the nodes are simply stopped or killed, and then restarted.
func TestRestartsWithoutAMistake(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) (via *node, all []*node, assignment string){
		"three voters": func(t *testing.T) (*node, []*node, string) {
			nodes := threeVoters(t)
			return nodes[0], nodes, "1:2:3"
		},
		"a controller and a broker": func(t *testing.T) (*node, []*node, string) {
			c, brokers := controllerAndBrokers(t, 1)
			return brokers[0], []*node{c, brokers[0]}, "2"
		},
		"two disks": func(t *testing.T) (*node, []*node, string) {
			n, _, _ := singleWithTwoDisks(t)
			return n, []*node{n}, "1,1"
		},
		"ZooKeeper": func(t *testing.T) (*node, []*node, string) {
			_, brokers := onZooKeeper(t, 2)
			return brokers[0], brokers, "1:2"
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			via, all, assignment := start(t)
			orders := createTopic(t, via, "orders", assignment)
			for _, end := range []func(...*node){stop, crash} {
				end(all...)
				up(all...)
				orders.expectWorking(via)
			}
		})
	}
}
