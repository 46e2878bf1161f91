package metadata

import (
	"slices"

	"gregor/internal/protocol/ident"
)

// withTextNames returns a record whose names are [ident.Text], as they are in requests. The log may
// have names with other bytes, which no request could otherwise match or remove. The record itself
// is not changed.
func withTextNames(record Record) Record {
	switch r := record.(type) {
	case *AccessControlEntryRecord:
		acl := *r
		acl.ResourceName, acl.Principal, acl.Host = ident.Text(r.ResourceName), ident.Text(r.Principal), ident.Text(r.Host)
		if acl != *r {
			return &acl
		}
	case *ConfigRecord:
		config := *r
		config.ResourceName = ident.Text(r.ResourceName)
		return &config
	case *ClientQuotaRecord:
		quota := *r
		quota.Entity = slices.Clone(r.Entity)
		for i, e := range r.Entity {
			if e.EntityName != nil {
				quota.Entity[i].EntityName = new(ident.Text(*e.EntityName))
			}
		}
		return &quota
	case *UserScramCredentialRecord:
		credential := *r
		credential.Name = ident.Text(r.Name)
		if credential.Name != r.Name {
			return &credential
		}
	case *RemoveUserScramCredentialRecord:
		return &RemoveUserScramCredentialRecord{Name: ident.Text(r.Name), Mechanism: r.Mechanism}
	}
	return record
}
