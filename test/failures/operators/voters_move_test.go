package operators

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/reference"
)

// dynamicVoters starts a dynamic quorum (KIP-853) of three nodes, each both broker and controller.
func dynamicVoters(t *testing.T) []*node {
	t.Helper()
	nodes := newNodes(t, 3)
	var initial []string
	for _, n := range nodes {
		initial = append(initial, fmt.Sprintf("%d@%s:%s", n.id, n.controllerAddr, firstDirectoryID(n)))
	}
	for _, n := range nodes {
		n.configure(combined, bootstrapServers(nodes...))
		n.format(ownID, "--initial-controllers", strings.Join(initial, ","))
	}
	up(nodes...)
	return nodes
}

func firstDirectoryID(n *node) string { return fmt.Sprintf("Vm90ZXJEaXJlY3Rvcnk%dMQ", n.id) }

// moveController moves a node's controller listener to a new port. The node must be stopped, and
// must be both broker and controller.
func moveController(n *node) {
	n.controllerAddr = fmt.Sprintf("127.0.0.1:%d", kit.FreePort(n.t))
	n.set("listeners=PLAINTEXT://" + n.addr + ",CONTROLLER://" + n.controllerAddr)
}

// awaitEndpoints waits until the quorum's status lists each voter at its current address.
func awaitEndpoints(t *testing.T, voters ...*node) {
	t.Helper()
	kit.Eventually(t, func() error {
		_, current, _ := strings.Cut(quorumStatus(t, voters[0]), "CurrentVoters:")
		for _, n := range voters {
			if !regexp.MustCompile(fmt.Sprintf(`"id": %d, [^}]*"CONTROLLER://%s"`, n.id, n.controllerAddr)).MatchString(current) {
				return fmt.Errorf("voter %d is not at %s: %s", n.id, n.controllerAddr, current)
			}
		}
		return nil
	})
}

func removeController(t *testing.T, via *node, id int, directoryID string) reference.Result {
	t.Helper()
	return kit.Tool(kit.Context(t), t, "", "metadata-quorum", "--bootstrap-controller", via.controllerAddr,
		"remove-controller", "-i", fmt.Sprint(id), "-d", directoryID)
}

// All voters restart at new addresses at once. The metadata log still has the old addresses, and
// there is no leader to update them. The voters must find each other anyway.
func TestAllVotersMove(t *testing.T) {
	t.Parallel()
	nodes := dynamicVoters(t)
	orders := createTopic(t, nodes[0], "orders", "1:2:3")
	stop(nodes...)
	first := nodes[0].controllerAddr
	for _, n := range nodes {
		moveController(n)
	}
	nodes[1].controllerAddr = first // node 2 takes over the old address of node 1
	nodes[1].set("listeners=PLAINTEXT://" + nodes[1].addr + ",CONTROLLER://" + first)
	for _, n := range nodes {
		n.set(bootstrapServers(nodes...))
	}
	up(nodes...)
	awaitEndpoints(t, nodes...)
	orders.expectWorking(nodes[0])
}

// The voters swap addresses during a restart, as can happen with containers. They must still form a
// quorum.
func TestVotersGetEachOthersAddresses(t *testing.T) {
	t.Parallel()
	nodes := dynamicVoters(t)
	orders := createTopic(t, nodes[0], "orders", "1:2:3")
	stop(nodes...)
	nodes[0].controllerAddr, nodes[1].controllerAddr, nodes[2].controllerAddr =
		nodes[1].controllerAddr, nodes[2].controllerAddr, nodes[0].controllerAddr
	for _, n := range nodes {
		n.set("listeners=PLAINTEXT://" + n.addr + ",CONTROLLER://" + n.controllerAddr)
	}
	up(nodes...)
	awaitEndpoints(t, nodes...)
	orders.expectWorking(nodes[0])
}

// The only voter restarts at a new address, and must write that address to the metadata log. A
// broker whose metadata log still has the old address must find the voter.
func TestOnlyVoterMoves(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 2)
	only, other := nodes[0], nodes[1]
	only.configure(combined, bootstrapServers(only))
	only.format(ownID, "--standalone")
	other.configure(broker, bootstrapServers(only))
	up(nodes...)
	orders := createTopic(t, other, "orders", "2")
	stop(other)
	stop(only)
	moveController(only)
	for _, n := range nodes {
		n.set(bootstrapServers(only))
	}
	up(nodes...)
	awaitEndpoints(t, only)
	orders.expectWorking(other)
}

// A voter of a static quorum can change its address. The operator updates controller.quorum.voters
// on all nodes, and does a rolling restart.
func TestStaticVoterMoves(t *testing.T) {
	t.Parallel()
	nodes := threeVoters(t)
	orders := createTopic(t, nodes[0], "orders", "1:2:3")
	stop(nodes[2])
	moveController(nodes[2])
	for _, n := range nodes {
		n.set(voters(nodes...))
	}
	launch(nodes[2])
	for _, n := range nodes[:2] {
		stop(n)
		up(n)
	}
	orders.awaitInSync(nodes[0])
	stop(nodes[0])
	createTopic(t, nodes[1], "later", "2:3")
	orders.expectWorking(nodes[2])
}

// A node started from a copy of a running voter's disk must exit with an error. The original must
// stay in the quorum.
func TestCopyOfAVoterIsRefused(t *testing.T) {
	t.Parallel()
	nodes := dynamicVoters(t)
	stop(nodes[2])
	copied := backUp(t, nodes[2].dataDir())
	up(nodes[2])
	clone := newNodes(t, 3)[2]
	clone.configure(controller, bootstrapServers(nodes...), logDirs(copied))
	launch(clone)
	if code := clone.process.Wait(t); code != 1 || !strings.Contains(clone.process.Out.String(), nodes[2].controllerAddr) {
		t.Fatalf("the copy ended with code %d, want 1 and a message with the address of the voter", code)
	}
	awaitEndpoints(t, nodes...)
	createTopic(t, nodes[2], "orders", "1:2:3")
}

// A voter that has lost its disk must become a voter again, so that the quorum keeps its majority
// when another voter stops.
func TestVoterGetsANewDisk(t *testing.T) {
	t.Parallel()
	for _, dynamic := range []bool{false, true} {
		t.Run(fmt.Sprint("dynamic=", dynamic), func(t *testing.T) {
			t.Parallel()
			var nodes []*node
			if dynamic {
				nodes = dynamicVoters(t)
			} else {
				nodes = threeVoters(t)
			}
			orders := createTopic(t, nodes[0], "orders", "1:2:3")
			lost := nodes[2]
			crash(lost)
			unmount(t, lost.dataDir())
			up(lost)
			if dynamic {
				kit.Until(t, "the old voter is removed", func() bool {
					removeController(t, nodes[0], lost.id, firstDirectoryID(lost))
					status := quorumStatus(t, nodes[0])
					return status != "" && !strings.Contains(status, firstDirectoryID(lost))
				})
				addController(t, lost, nodes[0])
			} else {
				lost.await("has caught up with the leader and votes again")
			}
			orders.awaitInSync(nodes[0])
			stop(nodes[0])
			createTopic(t, nodes[1], "later", "2:3")
			orders.expectWorking(lost)
		})
	}
}

// The leader must refuse to add or remove a voter if too few of the resulting voters would be
// reachable. The quorum must keep working.
func TestChangeThatWouldStopTheQuorumIsRefused(t *testing.T) {
	t.Parallel()
	nodes := dynamicVoters(t)
	stop(nodes[2])
	kit.Until(t, "the removal of a running voter is refused because of the stopped one", func() bool {
		return strings.Contains(removeController(t, nodes[0], 2, firstDirectoryID(nodes[1])).Stderr, "the voters [3] do not answer")
	})

	added := newNodes(t, 4)[3]
	added.configure(controller, bootstrapServers(nodes[:2]...), fmt.Sprint("advertised.listeners=CONTROLLER://127.0.0.1:", kit.FreePort(t)))
	up(added)
	kit.Until(t, "a controller with a wrong address is refused", func() bool {
		result := kit.Tool(kit.Context(t), t, "", "metadata-quorum",
			"--bootstrap-controller", nodes[0].controllerAddr, "--command-config", added.file(), "add-controller")
		return strings.Contains(result.Stderr, "cannot connect to controller 4")
	})
	awaitEndpoints(t, nodes...)
	createTopic(t, nodes[0], "orders", "1:2")
}

// A voter's address in the metadata log differs from the one in its "listeners" setting, but still
// reaches the voter. The voter must keep the stored address. It must also add the endpoint of a
// newly configured listener.
func TestVoterKeepsAnAddressThatWorks(t *testing.T) {
	t.Parallel()
	n := newNodes(t, 1)[0]
	_, port, _ := strings.Cut(n.controllerAddr, ":")
	admin := fmt.Sprint("127.0.0.1:", kit.FreePort(t))
	n.configure(controller, bootstrapServers(n))
	n.format(ownID, "--initial-controllers", "1@localhost:"+port+":"+firstDirectoryID(n))
	n.set("controller.listener.names=CONTROLLER,ADMIN", "listeners=ADMIN://"+admin+",CONTROLLER://"+n.controllerAddr)
	up(n)
	want := []string{`"CONTROLLER://localhost:` + port + `"`, `"ADMIN://` + admin + `"`}
	kit.Eventually(t, func() error {
		status := quorumStatus(t, n)
		if slices.ContainsFunc(want, func(endpoint string) bool { return !strings.Contains(status, endpoint) }) {
			return fmt.Errorf("the voter does not have the endpoints %v: %s", want, status)
		}
		return nil
	})
}
