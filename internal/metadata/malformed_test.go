package metadata

import (
	"slices"
	"testing"
)

func TestStoredNamesThatAreNotUTF8AreFoundAndRemovedByTheirText(t *testing.T) {
	const stored, text = "z\xe4hler", "z\uFFFDhler"
	image := NewImage("c")
	apply := func(records ...Record) {
		d := NewDelta(image)
		for _, r := range records {
			if err := d.Apply(r); err != nil {
				t.Fatal(err)
			}
		}
		image = d.Image(image.Offset()+1, 1)
	}
	client := func(name string) []QuotaEntity { return []QuotaEntity{{EntityType: "client-id", EntityName: &name}} }
	found := func() [3]bool {
		return [3]bool{image.Config(GroupConfig, text)["k"] == "v", image.Quota(client(text)) != nil, image.ScramCredential(1, text) != nil}
	}
	for _, removedAs := range []string{stored, text} {
		apply(
			&AccessControlEntryRecord{ID: UUID{1}, ResourceName: stored, Principal: "User:" + stored},
			&ConfigRecord{ResourceType: int8(GroupConfig), ResourceName: stored, Name: "k", Value: new("v")},
			&ClientQuotaRecord{Entity: client(stored), Key: "producer_byte_rate", Value: 1},
			&UserScramCredentialRecord{Name: stored, Mechanism: 1},
		)
		if acl := slices.Collect(image.ACLs())[0]; acl.ResourceName != text || acl.Principal != "User:"+text {
			t.Errorf("got the ACL of %q on %q, want both with %q", acl.Principal, acl.ResourceName, text)
		}
		if got := found(); got != [3]bool{true, true, true} {
			t.Errorf("the setting, the quota and the user are found: %v, want all", got)
		}
		apply(
			&ConfigRecord{ResourceType: int8(GroupConfig), ResourceName: removedAs, Name: "k"},
			&ClientQuotaRecord{Entity: client(removedAs), Key: "producer_byte_rate", Remove: true},
			&RemoveUserScramCredentialRecord{Name: removedAs, Mechanism: 1},
		)
		if got := found(); got != [3]bool{} {
			t.Errorf("after their removal as %q, the setting, the quota and the user are found: %v, want none", removedAs, got)
		}
	}
}
