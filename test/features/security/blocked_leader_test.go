package security

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

func TestBrokerWithABlockedListenerHandsItsPartitionsOverUntilTheRepair(t *testing.T) {
	t.Parallel()
	addr := map[string]string{"CONTROLLER": freeAddr(t), "ADMIN": freeAddr(t), "CLIENTS": freeAddr(t)}
	s := setup{listeners: []listener{{"CLIENTS", "SASL_PLAINTEXT", nil}}}.with("controller.quorum.voters=2@" + addr["CONTROLLER"])
	ports := "listeners=CONTROLLER://" + addr["CONTROLLER"]
	s.with("node.id=2", "process.roles=controller", ports, "advertised."+ports).start(t)
	const login = "listener.name.clients.plain.sasl.jaas.config=" + plainModule + " required user_admin="
	s = s.with("process.roles=broker", "sasl.enabled.mechanisms=PLAIN", login+`"old";`)
	ports = "listeners=ADMIN://" + freeAddr(t) + ",CLIENTS://" + freeAddr(t)
	s.with("node.id=3", ports, "advertised."+ports).start(t)
	ports = "listeners=ADMIN://" + addr["ADMIN"] + ",CLIENTS://" + addr["CLIENTS"]
	b := s.with(ports, "advertised."+ports).start(t)
	b.addr = addr

	topic := kmsg.CreateTopicsRequestTopic{Topic: "t", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1, 3}}}}
	create := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 30000, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
	kit.Must(t, kerr.ErrorForCode(kit.Do[*kmsg.CreateTopicsResponse](b.admin(), create).Topics[0].ErrorCode))
	kit.Must(t, b.alterAt("CONTROLLER", login+`"${vault:kafka:admin}";`))
	admin := b.admin()
	follows := func() error {
		topics := kit.Do[*kmsg.MetadataResponse](admin, &kmsg.MetadataRequest{Version: 12}).Topics
		if len(topics) == 0 || topics[0].Partitions[0].Leader != 3 || len(topics[0].Partitions[0].ISR) != 2 {
			return fmt.Errorf("broker 1 is not yet an in-sync follower: %+v", topics)
		}
		return nil
	}
	kit.Eventually(t, follows)
	b.restart()
	admin = b.admin()
	kit.Eventually(t, follows)

	elect := func() error {
		req := &kmsg.ElectLeadersRequest{Version: 2, TimeoutMillis: 30000}
		answer := kit.Do[*kmsg.ElectLeadersResponse](admin, req).Topics[0].Partitions[0]
		return errorOf(answer.ErrorCode, answer.ErrorMessage)
	}
	if err := elect(); !strings.Contains(fmt.Sprint(err), "listener of broker 1 refuses") {
		t.Fatalf("the election of a broker that refuses its clients ends with %v", err)
	}
	kit.Must(t, b.alter(login+`"new";`))
	kit.Eventually(t, elect)
}
