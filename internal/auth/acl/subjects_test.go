package acl

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestSubjectsHaveTheirOwnACLsAndThoseOfTheirTopic(t *testing.T) {
	const seeConfig = kmsg.ACLOperationDescribeConfigs
	index := NewIndex().With(added(
		newEntry(1, topic, "orders", literal, "User:writer", "*", write, allow),
		newEntry(2, topic, "orders", literal, "User:reader", "*", read, allow),
		newEntry(3, topic, ":subject:orders-key", literal, "User:reader", "*", read, deny),
		newEntry(4, topic, ":subject:orders", prefixed, "User:owner", "*", kmsg.ACLOperationAll, allow),
		newEntry(5, topic, "orders", literal, "User:owner", "*", write, deny),
		newEntry(6, topic, ":subject:common", literal, "User:reader", "*", read, allow),
		newEntry(7, topic, ":subject:own-value", literal, "User:reader", "10.0.0.1", read, allow),
		newEntry(8, topic, "pay", prefixed, "User:writer", "*", write, allow),
		newEntry(9, topic, "payroll", literal, "User:writer", "*", read, deny),
		newEntry(10, topic, ":subject::.mine:", prefixed, "User:reader", "*", read, allow),
	))
	const allowed, denied, unguarded = "allowed", "denied", "unguarded"
	for _, c := range []struct {
		user    string
		op      kmsg.ACLOperation
		subject string
		want    string
	}{
		{"writer", write, "orders-value", allowed},
		{"writer", read, "orders-key", allowed},
		{"writer", seeConfig, "orders-value", allowed},
		{"writer", kmsg.ACLOperationAlterConfigs, "orders-value", denied},
		{"writer", kmsg.ACLOperationDelete, "orders-value", denied},
		{"writer", write, "orders", denied},
		{"writer", write, "orders-key-value", denied},
		{"writer", write, ":.other:orders-value", denied},
		{"owner", write, ":.other:orders-value", denied},
		{"reader", read, ":.other:common", denied},
		{"reader", read, ":.mine:orders-key", allowed},
		{"writer", write, ":.other:free-value", unguarded},
		{"writer", write, "payments-value", allowed},
		{"writer", write, "pay/ments-value", unguarded},
		{"writer", read, "payroll-value", denied},
		{"reader", read, "orders-value", allowed},
		{"reader", write, "orders-value", denied},
		{"reader", read, "orders-key", denied},
		{"reader", seeConfig, "orders-key", denied},
		{"reader", read, "common", allowed},
		{"reader", read, ":subject:common-value", unguarded},
		{"reader", read, "own-value", denied},
		{"reader", read, "payments-value", denied},
		{"owner", read, "orders-value", allowed},
		{"owner", write, "orders-value", denied},
		{"root", write, "orders-value", allowed},
	} {
		for _, allowUnguarded := range []bool{false, true} {
			a := New([]string{"User:root"}, allowUnguarded)
			a.index.Store(index)
			got := a.AuthorizeSubject(client("User:"+c.user, "127.0.0.1"), c.op, c.subject)
			if got.Allowed != (c.want == allowed || c.want == unguarded && allowUnguarded) {
				t.Errorf("%v with allow.everyone.if.no.acl.found=%v: got allowed=%v (%v)", c, allowUnguarded, got.Allowed, got)
			}
		}
	}
}
