package groups

import (
	"bytes"
	"testing"

	"gregor/internal/cli/tool"
)

// The expected tables are what Apache Kafka 4.3.0 printed for the same groups.
func TestGroupTablesMatchKafka(t *testing.T) {
	member := groupMember{
		MemberID: "console-consumer-ec5ab084-283e-46c1-9acc-75c06fc5fdff", Host: "/127.0.0.1", ClientID: "console-consumer",
		Assignment: map[string][]int32{"t3": {2}},
	}
	live := groupDescription{
		Group: "live", State: "Stable", Assignor: "range", Coordinator: groupCoordinator{1, "localhost", 27000},
		Members: []groupMember{member},
		Offsets: []groupOffset{
			{Topic: "t3", Partition: 2, End: new(int64(3)), MemberID: member.MemberID, Host: member.Host, ClientID: member.ClientID},
		},
	}
	empty := groupDescription{
		Group: "g1", State: "Empty", Coordinator: groupCoordinator{1, "localhost", 27000},
		Offsets: []groupOffset{
			{Topic: "t3", Partition: 1, Committed: new(int64(2)), LeaderEpoch: new(int32(0)),
				End: new(int64(2)), Lag: new(int64(0)), MemberID: "-", Host: "-", ClientID: "-"},
		},
	}
	for _, test := range []struct {
		name      string
		print     func(io tool.IO)
		out, errs string
	}{
		{"offsets", func(io tool.IO) { live.printOffsets(io, false) }, `
GROUP           TOPIC           PARTITION  CURRENT-OFFSET  LOG-END-OFFSET  LAG             CONSUMER-ID                                           HOST            CLIENT-ID
live            t3              2          -               3               -               console-consumer-ec5ab084-283e-46c1-9acc-75c06fc5fdff /127.0.0.1      console-consumer
`, ""},
		{"offsets, verbose, no members", func(io tool.IO) { empty.printOffsets(io, true) }, `
GROUP           TOPIC           PARTITION  LEADER-EPOCH    CURRENT-OFFSET  LOG-END-OFFSET  LAG             CONSUMER-ID     HOST            CLIENT-ID
g1              t3              1          0               2               2               0               -               -               -
`, "\nConsumer group 'g1' has no active members.\n"},
		{"members", func(io tool.IO) { live.printMembers(io, false) }, `
GROUP           CONSUMER-ID                                           HOST            CLIENT-ID        #PARTITIONS     
live            console-consumer-ec5ab084-283e-46c1-9acc-75c06fc5fdff /127.0.0.1      console-consumer 1               
`, ""},
		{"members, verbose", func(io tool.IO) { live.printMembers(io, true) }, `
GROUP           CONSUMER-ID                                           HOST            CLIENT-ID        #PARTITIONS     CURRENT-EPOCH   CURRENT-ASSIGNMENT   TARGET-EPOCH    TARGET-ASSIGNMENT   
live            console-consumer-ec5ab084-283e-46c1-9acc-75c06fc5fdff /127.0.0.1      console-consumer 1               -               t3:2                 -               -                   
`, ""},
		{"state", func(io tool.IO) { live.printState(io, false) }, `
GROUP           COORDINATOR (ID)          ASSIGNMENT-STRATEGY  STATE                #MEMBERS
live            localhost:27000  (1)      range                Stable               1
`, ""},
		{"state, verbose, no members", func(io tool.IO) { empty.printState(io, true) }, `
GROUP           COORDINATOR (ID)          ASSIGNMENT-STRATEGY  STATE                GROUP-EPOCH     TARGET-ASSIGNMENT-EPOCH   #MEMBERS
g1              localhost:27000  (1)      -                    Empty                -               -                         0
`, "\nConsumer group 'g1' has no active members.\n"},
	} {
		var out, errs bytes.Buffer
		test.print(tool.IO{Out: &out, Err: &errs})
		if out.String() != test.out || errs.String() != test.errs {
			t.Errorf("%s:\n got %s%s\nwant %s%s", test.name, out.String(), errs.String(), test.out, test.errs)
		}
	}
}
